// JSON files that are replaced atomically. Any disk error ends the process.

package main

import (
	"encoding/json"
	"os"
)

// load reports whether the file exists.
func load(name string, value any) bool {
	data, err := os.ReadFile(name)
	if !os.IsNotExist(err) {
		must(err)
		must(json.Unmarshal(data, value))
	}
	return err == nil
}

// replace is durable only after syncDirectory.
func replace(name string, data []byte) {
	file, err := os.Create(name + ".tmp")
	must(err)
	_, err = file.Write(data)
	must(err)
	must(file.Sync())
	must(file.Close())
	must(os.Rename(file.Name(), name))
}

func syncDirectory() {
	directory, err := os.Open(".")
	must(err)
	must(directory.Sync())
	must(directory.Close())
}
