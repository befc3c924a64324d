// Package scaffold writes the starter projects of the init command.
//
// Templates end in .tmpl, because a directory with a go.mod can be neither embedded nor published
// as part of this module.
package scaffold
