using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Converts a database or a SQL dump, which may be compressed, into a database to upload.</summary>
internal static class RestoreFile
{
    /// <summary>Returns the path of a database for an application, whose own files are restored unchanged.</summary>
    internal static string ConvertForApplication(Invocation run, string path, ScratchDirectory scratch)
    {
        try
        {
            if (File.Exists(path) && IsDatabase(path))
            {
                return path;
            }

            if (File.Exists(path) && IsCompressedDatabase(path))
            {
                return Unpack(path, scratch);
            }
        }
        catch (Exception exception)
            when (exception is IOException or InvalidDataException or UnauthorizedAccessException)
        {
            // The next attempt reports the error.
        }

        return Read(path, scratch, run, SqlTimeZone.Utc, ExtensionFlag.Load(run), out _, run.Warn).Path;
    }

    /// <summary>Refuses a result of <see cref="Read"/> whose indexes were rebuilt with the wrong collation.</summary>
    /// <param name="source">The copy.</param>
    /// <param name="enabled">The setting that the target will have.</param>
    /// <param name="local">The extensions that the copy was made with.</param>
    internal static void ThrowIfReordered(LocalDatabase source, ExtensionList? enabled, ExtensionSet local)
    {
        string[] missing = enabled?.MissingFrom(local.Available) ?? [];
        if (source.Warnings.Count > 0 && enabled is not null && enabled.Shared.HasCollationOf(missing) != false)
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, "the restore needs the database's extensions on this machine")
                {
                    Facts = ["the file's indexes may be sorted with an extension's collation"],
                    Outcome = Outcome.NotApplied,
                    Hints = [$"add {ExtensionList.FlagsOf(missing)}"],
                }
            );
        }
    }

    private static string Unpack(string path, ScratchDirectory scratch)
    {
        string content = scratch.PathOf("unpacked.db");
        using Stream unpacked = FileTypeSniffer.Open(File.OpenRead(path));
        using FileStream written = File.Create(content);
        unpacked.CopyTo(written);
        return content;
    }

    /// <summary>Makes and checks a private copy of the database to upload, which no other process can modify.</summary>
    internal static LocalDatabase Read(
        string path,
        ScratchDirectory scratch,
        Invocation run,
        SqlTimeZone timeZone,
        ExtensionSet extensions,
        out bool usesLocalTime,
        Action<string>? inform = null
    )
    {
        string? library = run.SqliteLibrary;
        usesLocalTime = false;
        if (!File.Exists(path))
        {
            throw Failure.Usage($"the file '{path}' does not exist");
        }

        string copy = scratch.PathOf("restore.db");
        File.Delete(copy);
        string content = path;
        List<string> rebuilt = [];
        try
        {
            if (IsCompressedDatabase(path))
            {
                content = scratch.PathOf("unpacked.db");
                Unpack(path, scratch);
            }

            if (!IsDatabase(content))
            {
                using TextSource source = TextSource.Open(path);
                using StreamReader text = source.OpenSql();
                var counters = new DumpCounters();
                try
                {
                    usesLocalTime = DatabaseFile.Make(copy, text, library, timeZone, counters, extensions);
                }
                catch (DatabaseFileException failed) when (!ScratchSpaceFailure.IsFull(failed))
                {
                    ScriptNeeds.ThrowIfUnmet(run, source, extensions, failed.Message);
                    throw;
                }

                if (counters.Note is { } note)
                {
                    inform?.Invoke(note);
                }

                if (new FileInfo(copy).Length == 0)
                {
                    // A failed export leaves an empty file or only comments. Restoring such a file would erase all
                    // data.
                    throw new DatabaseFileException("the file creates no tables");
                }

                return LocalDatabase.Check(copy, library, isToBeLoaded: true, extensions);
            }

            // An application may be writing to the file right now. The copy is a consistent snapshot, which the raw
            // file may not be.
            using DatabaseFile file = DatabaseFile.Open(content, library);
            file.Use(extensions);
            file.CopyTo(copy, rebuilt);
            return LocalDatabase.Check(copy, library, isToBeLoaded: true, extensions) with { Warnings = rebuilt };
        }
        catch (FailureException failed) when (rebuilt.Count > 0 && failed.Failure.Hints.IsEmpty)
        {
            // Keys that differ in an extension's collation may be duplicates in SQLite's own.
            throw new FailureException(
                failed.Failure with
                {
                    Hints = ["if an extension replaces a collation, add --extension NAME@VERSION=FILE"],
                }
            );
        }
        catch (Exception failed) when (ScratchSpaceFailure.IsFull(failed))
        {
            throw new FailureException(ScratchSpaceFailure.Full);
        }
        catch (Exception exception)
            when (exception
                    is DatabaseFileException
                        or IOException
                        or InvalidDataException
                        or UnauthorizedAccessException
            )
        {
            // Only reread the file if the first attempt was able to open it.
            bool isDatabase = content != path || (exception is DatabaseFileException && IsDatabase(path));
            throw new FailureException(
                new Failure(
                    FailureCode.Refused,
                    isDatabase
                        ? $"'{path}' can't be read as a database"
                        : $"'{path}' is neither a SQLite database nor a valid SQL dump"
                )
                {
                    Facts =
                        isDatabase && exception.Message.Contains("malformed database schema", StringComparison.Ordinal)
                            ?
                            [
                                exception.Message,
                                "the file may have been created by a newer version of SQLite; "
                                    + "for the version that graft uses, see graft help limits",
                            ]
                            : [exception.Message],
                    Outcome = Outcome.NotApplied,
                    Hints =
                        !isDatabase
                        && Path.GetExtension(path).ToUpperInvariant()
                            is ".CSV"
                                or ".TSV"
                                or ".JSON"
                                or ".JSONL"
                                or ".NDJSON"
                            ? [$"graft import {ShellWord.Of(path)}"]
                            : [],
                }
            );
        }
    }

    // Compressed SQL text is decompressed by TextSource instead.
    private static bool IsCompressedDatabase(string path)
    {
        Span<byte> header = stackalloc byte[16];
        using FileStream file = BackupInput.OpenShared(path);
        if (!FileTypeSniffer.IsGzip(header[..file.ReadAtLeast(header, header.Length, throwOnEndOfStream: false)]))
        {
            return false;
        }

        file.Position = 0;
        using Stream unpacked = FileTypeSniffer.Open(file);
        return FileTypeSniffer.IsDatabase(
            header[..unpacked.ReadAtLeast(header, header.Length, throwOnEndOfStream: false)]
        );
    }

    private static bool IsDatabase(string path)
    {
        Span<byte> header = stackalloc byte[16];
        using FileStream file = BackupInput.OpenShared(path);
        return file.ReadAtLeast(header, header.Length, throwOnEndOfStream: false) == header.Length
            && header.SequenceEqual("SQLite format 3\0"u8);
    }
}
