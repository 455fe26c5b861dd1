// Package jaas reads the users of ZooKeeper from a file in the format of Java's login configurations.
//
// It reads a file as Java does, or refuses it. It also takes a few forms that Java refuses and that have only one meaning.
// It must never pass over a part without a note, nor put a value into a note or an error.
//
// Start reading with users.go. scan.go splits the text into tokens.
package jaas
