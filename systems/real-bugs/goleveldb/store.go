package main

import (
	"errors"

	"github.com/syndtr/goleveldb/leveldb"
	"github.com/syndtr/goleveldb/leveldb/opt"
	"github.com/syndtr/goleveldb/leveldb/util"
)

// A levelStore is a store on goleveldb that syncs every write.
type levelStore struct{ db *leveldb.DB }

var synced = &opt.WriteOptions{Sync: true}

func open() (store, error) {
	db, err := leveldb.OpenFile("db", &opt.Options{WriteBuffer: 8 << 10, CompactionTableSize: 16 << 10})
	return levelStore{db}, err
}

func (s levelStore) Put(key string, value []byte) error { return s.db.Put([]byte(key), value, synced) }

func (s levelStore) Delete(key string) error { return s.db.Delete([]byte(key), synced) }

func (s levelStore) Close() error { return s.db.Close() }

func (s levelStore) Get(key string) ([]byte, error) {
	value, err := s.db.Get([]byte(key), nil)
	if errors.Is(err, leveldb.ErrNotFound) {
		return nil, nil
	}
	return value, err
}

func (s levelStore) Scan(prefix string) (values [][]byte, err error) {
	rows := s.db.NewIterator(util.BytesPrefix([]byte(prefix)), nil)
	defer rows.Release()
	for rows.Next() {
		values = append(values, append([]byte(nil), rows.Value()...))
	}
	return values, rows.Error()
}
