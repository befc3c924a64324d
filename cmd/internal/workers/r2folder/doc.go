// Package r2folder keeps the files of an R2 bucket in a folder, from which they can return
// unchanged.
//
// A file is saved under its key if it can be, and otherwise in [EscapedDir]. The key and the
// metadata of the file NAME are in [MetadataDir], as files/NAME.json. That layout is a data format.
// It needs no index in memory, and the file system itself tells which names are the same: where it
// ignores case, the keys A and a lead to one metadata file, which names their owner.
//
// All access goes through an [os.Root], so neither a key nor a link leads out of the folder.
package r2folder
