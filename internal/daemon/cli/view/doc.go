// Package view asks members how they stand, and tells from their answers which leader a
// majority follows.
package view
