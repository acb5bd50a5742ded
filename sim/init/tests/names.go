// Succeeds if the database in DATABASE_URL accepts lib/pq's defaults, and has a UTF-8 locale.
package main

import (
	"database/sql"
	"log"
	"os"

	_ "github.com/lib/pq"
)

func main() {
	db, err := sql.Open("postgres", os.Getenv("DATABASE_URL"))
	if err != nil {
		log.Fatal(err)
	}
	var lower string
	if err := db.QueryRow("select lower('É')").Scan(&lower); err != nil {
		log.Fatal(err)
	}
	if lower != "é" {
		log.Fatalf("lower('É') is %q", lower)
	}
}
