using Graft.Pages;
using Graft.Run.Files;
using Graft.Storage;

namespace Graft.Run;

/// <summary>
/// Renames database files that must not be overwritten, and tracks them until the operator deletes them.
/// </summary>
/// <param name="home">The node's data directory.</param>
internal sealed class SetAsideFiles(string home)
{
    /// <summary>The suffix of a file that this node never replicated.</summary>
    internal const string BeforeGraft = ".before-graft";

    /// <summary>The suffix of a file that changed after this node last replicated it.</summary>
    internal const string NotReplicated = ".not-replicated";

    // The suffix of a copy of a replicated database that was saved before an import.
    private const string Replaced = ".replaced";

    private const string Imported = "imported";

    // A file that lists the paths of the files that were moved aside, one per line. The line of a saved copy has more
    // fields, separated by NUL characters: the path of its database, and "imported" once the import has completed.
    // A line that starts with NUL records that the move to its path has completed.
    private readonly string _list = Path.Join(home, "program-files-aside");

    /// <summary>The files that were moved aside and still exist.</summary>
    /// <remarks>The name of a deleted copy can be reused for another database, so a path's last line counts.</remarks>
    internal SetAsideFile[] Find() =>
        [
            .. (File.Exists(_list) ? File.ReadLines(_list) : [])
                .Select(static line => line.Split('\0'))
                .GroupBy(static fields => fields[0], StringComparer.Ordinal)
                .Where(static lines => File.Exists(lines.Key))
                .Select(static lines => lines.Last())
                .Select(static fields => new SetAsideFile(
                    fields[0],
                    fields.ElementAtOrDefault(1),
                    fields is [_, _, Imported]
                )),
        ];

    /// <summary>Returns a message that explains why a file was moved aside and how to restore from that file.</summary>
    internal static string Describe(SetAsideFile file)
    {
        string aside = file.Path;
        if (file.CopyOf is { } database)
        {
            string outcome = file.IsImported
                ? "and has replaced the cluster's version"
                : "and Graft started to import it. Unless Graft reports later that the import has completed, "
                    + "check whether the application has the changes";
            return $"{database} changed while its directory wasn't replicated, {outcome}. The cluster's earlier "
                + $"version was saved as {aside}. To go back to that version, run this command on the machine that "
                + $"runs the application: {RestoreCommand(database, aside)}. "
                + "Delete the file when you no longer need it.";
        }

        int suffix = Math.Max(
            aside.LastIndexOf(BeforeGraft, StringComparison.Ordinal),
            aside.LastIndexOf(NotReplicated, StringComparison.Ordinal)
        );
        string path = suffix < 0 ? aside : aside[..suffix];
        if (IsEmpty(aside))
        {
            return $"{path} was missing or empty, so what was left of it, including any -wal or -journal file, was "
                + $"moved to {aside}. These files can't be restored without the database that they belong to. "
                + "Delete them when you no longer need them.";
        }

        string sidecars =
            File.Exists(aside + "-wal") || File.Exists(aside + "-journal")
                ? "If you copy the file, also copy its -wal or -journal file. "
                : "";
        if (aside.AsSpan(path.Length).StartsWith(BeforeGraft, StringComparison.Ordinal))
        {
            return $"{aside} is the database that this machine had before it first used the cluster's database. "
                + "It is usually an empty installation or an old copy, which you can delete to clear this warning. "
                + sidecars
                + "Adopting it replaces all of the cluster's current data in that database. If you want that, run "
                + $"this command on the machine that runs the application: {RestoreCommand(path, aside)}";
        }

        return $"{path} may have contained data that the cluster doesn't have, so it was moved to {aside}. "
            + "The application uses the cluster's database. "
            + sidecars
            + "To replace that database with the moved file, run this command on the machine that runs the "
            + $"application: {RestoreCommand(path, aside)}. Delete the file when you no longer need it.";
    }

    /// <summary>Whether restoring from a file would empty the database, and delete the file's WAL.</summary>
    /// <remarks>SQLite treats a file of one byte as empty (unixFileSize in os_unix.c).</remarks>
    internal static bool IsEmpty(string path) => new FileInfo(path) is { Exists: true, Length: <= 1 };

    /// <summary>The command that replaces the replicated database with the contents of a file.</summary>
    /// <remarks>
    /// The file is often on another machine. Without <c>mode=rw</c> (https://sqlite.org/uri.html), the SQLite shell
    /// creates a missing file, and then replaces the database with that empty one.
    /// </remarks>
    internal static string RestoreCommand(string database, string file)
    {
        string quoted = database.Replace("'", @"'\''", StringComparison.Ordinal);
        string escaped = string.Join('/', file.Split('/').Select(Uri.EscapeDataString));
        return $"graft exec -- sqlite3 '{quoted}' '.restore file:{escaped}?mode=rw'";
    }

    /// <summary>Whether a crash interrupted a move, so that the WAL was moved but the main file wasn't.</summary>
    internal bool IsHalfMoved(string path, string suffix) => File.Exists(NextName(path, suffix) + "-wal");

    /// <summary>Moves a database aside, including the WAL and journal.</summary>
    internal SetAsideFile Move(string path, string suffix)
    {
        string aside = NextName(path, suffix);
        File.AppendAllLines(_list, [aside]);

        // Move the WAL first. A main file that was moved without the WAL would lack the latest transactions.
        foreach (string sidecar in SqliteFiles.SidecarSuffixes.Where(sidecar => File.Exists(path + sidecar)))
        {
            File.Move(path + sidecar, aside + sidecar);
        }

        if (File.Exists(path))
        {
            File.Move(path, aside);
        }
        else
        {
            // Only a WAL was left. Create an empty main file to reserve the name.
            File.Create(aside).Dispose();
        }

        File.AppendAllLines(_list, [$"\0{aside}"]);
        return new SetAsideFile(aside, CopyOf: null);
    }

    /// <summary>Saves the replicated version of the database at a path in the node's data directory.</summary>
    /// <remarks>An import may fail and be repeated, so an existing copy with the same digest is used again.</remarks>
    internal SetAsideFile Save(string path, ITreeContent database, ulong digest, CancellationToken cancellation)
    {
        if (Array.Find(Find(), IsCopy) is { } existing)
        {
            return existing.IsImported ? Record(existing with { IsImported = false }) : existing;
        }

        string aside = NextName(Path.Join(Path.GetFullPath(home), Path.GetFileName(path)), Replaced);
        string draft = Path.Join(home, "program-files-draft");
        try
        {
            Write(draft, database, cancellation);
            SetAsideFile saved = Record(new SetAsideFile(aside, path));
            SqliteFiles.Place(draft, aside, replaces: false);
            return saved;
        }
        finally
        {
            File.Delete(draft);
        }

        bool IsCopy(SetAsideFile saved) =>
            saved.CopyOf == path && ContentDigest.Compute(saved.Path, hashes: null, cancellation) == digest;
    }

    /// <summary>Records that the import for which a copy was saved has completed.</summary>
    internal SetAsideFile ConfirmImport(SetAsideFile saved) => Record(saved with { IsImported = true });

    private SetAsideFile Record(SetAsideFile saved)
    {
        File.AppendAllLines(_list, [$"{saved.Path}\0{saved.CopyOf}\0{(saved.IsImported ? Imported : "")}"]);
        return saved;
    }

    private static void Write(string path, ITreeContent database, CancellationToken cancellation)
    {
        using var file = new FileStream(path, FileMode.Create, FileAccess.Write);
        if (!OperatingSystem.IsWindows())
        {
            File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        }

        byte[] buffer = new byte[1 << 16];
        while (database.Read(file.Position, buffer) is > 0 and int read)
        {
            cancellation.ThrowIfCancellationRequested();
            file.Write(buffer, 0, read);
        }

        FileSync.Flush(file);
    }

    // Returns the first free name. A name is taken if that file exists, or if the move would overwrite a sidecar file
    // such as the WAL. Sidecar files that remain from a deleted database take the name too.
    private string NextName(string path, string suffix)
    {
        string aside = path + suffix;
        for (int number = 2; File.Exists(aside) || Array.Exists(SqliteFiles.SidecarSuffixes, Collides); number++)
        {
            aside = $"{path}{suffix}-{number}";
        }

        return aside;

        bool Collides(string sidecar) =>
            File.Exists(aside + sidecar) && (File.Exists(path + sidecar) || suffix == Replaced || WasMoved());

        bool WasMoved() =>
            File.Exists(_list)
            && File.ReadLines(_list).LastOrDefault(line => line.TrimStart('\0') == aside) is ['\0', ..];
    }
}

/// <summary>A database file that was moved aside or saved.</summary>
/// <param name="Path">The file's present path.</param>
/// <param name="CopyOf">The path of the database whose replicated version was saved. Null for a moved file.</param>
/// <param name="IsImported">Whether the import for which the copy was saved is known to have completed.</param>
internal sealed record SetAsideFile(string Path, string? CopyOf, bool IsImported = false);
