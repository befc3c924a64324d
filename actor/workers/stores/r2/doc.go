// Package r2 implements the R2 buckets of Workers. A bucket is one object with the names and
// metadata of its files. Large bodies are in further objects, called blobs, so that a transfer does
// not delay the bucket.
//
// An upload notes each blob in the bucket, writes it, and then commits the file. Exactly
// one record of the bucket owns a blob: a note, a part, a file, or an entry in the list of
// clean-ups. Ownership changes within one batch, and only a clean-up drops a blob. So in every
// restore point each file has its blobs, and each abandoned blob will be dropped.
//
// actor/host/README.md has the format of the records.
//
// Not for applications.
package r2
