// Judges proofs of a ledger with Go's packages note and tlog.
//
//	judge POLICY OLDER-CHECKPOINT PROOF...
//
// Each proof must hold. A copy of it with any one bit flipped must be refused, unless Go reads the same from it.
package main

import (
	"encoding/base64"
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"

	"golang.org/x/mod/sumdb/note"
	"golang.org/x/mod/sumdb/tlog"
)

const quorum = 3

// open returns the tree of a checkpoint that a quorum has signed.
func open(text string, keys note.Verifiers) (tlog.Tree, error) {
	opened, err := note.Open([]byte(text), keys)
	if err != nil || len(opened.Sigs) < quorum {
		return tlog.Tree{}, errors.Join(err, errors.New("no quorum has signed"))
	}
	lines := strings.Split(opened.Text, "\n")
	size, wrongSize := strconv.ParseInt(lines[1], 10, 64)
	root, wrongRoot := tlog.ParseHash(lines[2])
	return tlog.Tree{N: size, Hash: root}, errors.Join(wrongSize, wrongRoot)
}

// judge returns what a proof says, if it holds.
func judge(text string, keys note.Verifiers, older tlog.Tree) (string, error) {
	head, checkpoint, _ := strings.Cut(text, "\n\n")
	tree, err := open(checkpoint, keys)
	if err != nil {
		return "", err
	}
	var hashes []tlog.Hash
	fields := map[string]string{}
	for _, line := range strings.Split(strings.TrimPrefix(head, "c2sp.org/tlog-proof@v1\n"), "\n") {
		if name, value, isField := strings.Cut(line, " "); isField {
			fields[name] = value
		} else if hash, err := tlog.ParseHash(line); err == nil {
			hashes = append(hashes, hash)
		} else {
			return "", err
		}
	}
	if fields["old"] == fmt.Sprint(older.N) {
		return fmt.Sprintf("%d begin with %d", tree.N, older.N), tlog.CheckTree(hashes, tree.N, tree.Hash, older.N, older.Hash)
	}
	index, wrongIndex := strconv.ParseInt(fields["index"], 10, 64)
	entry, wrongEntry := base64.StdEncoding.DecodeString(fields["extra"])
	err = tlog.CheckRecord(hashes, tree.N, tree.Hash, index, tlog.RecordHash(entry))
	return fmt.Sprintf("%d of %d is %s", index, tree.N, entry), errors.Join(wrongIndex, wrongEntry, err)
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	var list []note.Verifier
	for _, line := range strings.Split(string(must(os.ReadFile(os.Args[1]))), "\n") {
		if words := strings.Fields(line); len(words) == 3 && words[0] == "replica" {
			list = append(list, must(note.NewVerifier(words[2])))
		}
	}
	keys := note.VerifierList(list...)
	older := must(open(string(must(os.ReadFile(os.Args[2]))), keys))
	for _, path := range os.Args[3:] {
		proof := must(os.ReadFile(path))
		said := must(judge(string(proof), keys, older))
		for bit := range 8 * len(proof) {
			proof[bit/8] ^= 1 << (bit % 8)
			if other, err := judge(string(proof), keys, older); err == nil && other != said {
				log.Fatalf("with bit %d flipped, %s says: %s", bit, path, other)
			}
			proof[bit/8] ^= 1 << (bit % 8)
		}
		fmt.Println(said)
	}
}
