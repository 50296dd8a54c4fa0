package main

import (
	"archive/tar"
	"archive/zip"
	"compress/gzip"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"time"
)

// entry is a file of an archive. It has neither the owner, nor the time, nor the umask of this machine.
type entry struct {
	name    string
	mode    fs.FileMode
	content []byte
	// A tar can have one of these instead of content: a large file that is read when its turn comes, or the target of a symbolic link.
	file, link string
}

func inFolder(folder string, entries []entry) []entry {
	moved := slices.Clone(entries)
	for i := range moved {
		moved[i].name = path.Join(folder, moved[i].name)
	}
	return moved
}

// format is a kind of archive.
type format struct {
	extension string
	write     func(out io.Writer, entries []entry, modified time.Time) error
}

var (
	plainTar   = format{".tar", writeTar}
	gzippedTar = format{".tar.gz", writeGzippedTar}
	zipped     = format{".zip", writeZip}
)

func writeTar(out io.Writer, entries []entry, modified time.Time) error {
	archive := tar.NewWriter(out)
	for _, file := range entries {
		if err := file.addTo(archive, modified); err != nil {
			return err
		}
	}
	return archive.Close()
}

func (e entry) addTo(archive *tar.Writer, modified time.Time) (err error) {
	if e.file != "" {
		if e.content, err = os.ReadFile(e.file); err != nil {
			return err
		}
	}
	header := &tar.Header{Name: e.name, Mode: int64(e.mode), Size: int64(len(e.content)), ModTime: modified}
	if e.link != "" {
		header.Typeflag, header.Linkname = tar.TypeSymlink, e.link
	}
	if err := archive.WriteHeader(header); err != nil {
		return err
	}
	_, err = archive.Write(e.content)
	return err
}

func writeGzippedTar(out io.Writer, entries []entry, modified time.Time) error {
	compressed := gzip.NewWriter(out)
	return errors.Join(writeTar(compressed, entries, modified), compressed.Close())
}

func writeZip(out io.Writer, entries []entry, modified time.Time) error {
	archive := zip.NewWriter(out)
	for _, file := range entries {
		header := &zip.FileHeader{Name: file.name, Method: zip.Deflate, Modified: modified}
		header.SetMode(file.mode)
		content, err := archive.CreateHeader(header)
		if err != nil {
			return err
		}
		if _, err := content.Write(file.content); err != nil {
			return err
		}
	}
	return archive.Close()
}

// readEntries reads files and folders below root, without hidden files.
func readEntries(root string, names ...string) (entries []entry, err error) {
	files := os.DirFS(root)
	add := func(name string, found fs.DirEntry, err error) error {
		if err != nil || found.IsDir() || strings.HasPrefix(found.Name(), ".") {
			return err
		}
		file := entry{name: name, mode: 0o644}
		if path.Ext(name) == ".sh" {
			file.mode = 0o755
		}
		file.content, err = fs.ReadFile(files, name)
		entries = append(entries, file)
		return err
	}
	for _, name := range names {
		if err := fs.WalkDir(files, name, add); err != nil {
			return nil, err
		}
	}
	return entries, nil
}
