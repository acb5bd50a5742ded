// Copies a file with the system calls that the standard library prefers.
package main

import (
	"log"
	"os"
)

func main() {
	if err := os.CopyFS("copy", os.DirFS("original")); err != nil {
		log.Fatal(err)
	}
}
