namespace Graft.Programs;

/// <summary>Moves database files aside, and remembers them until the operator has dealt with them.</summary>
/// <param name="home">The node's data directory.</param>
internal sealed class AsideFiles(string home)
{
    /// <summary>The suffix of a file that this node never replicated.</summary>
    internal const string BeforeGraft = ".before-graft";

    /// <summary>The suffix of a file that changed after this node last replicated it.</summary>
    internal const string NotReplicated = ".not-replicated";

    // Each line is the path of a file that was moved aside.
    private readonly string _list = Path.Join(home, "program-files-aside");

    /// <summary>The files that were moved aside and still exist.</summary>
    internal string[] Find() =>
        File.Exists(_list) ? [.. File.ReadLines(_list).Distinct(StringComparer.Ordinal).Where(File.Exists)] : [];

    /// <summary>Tells the operator what a file is, and how to adopt it.</summary>
    internal static string Describe(string aside)
    {
        int suffix = Math.Max(
            aside.LastIndexOf(BeforeGraft, StringComparison.Ordinal),
            aside.LastIndexOf(NotReplicated, StringComparison.Ordinal)
        );
        string path = suffix < 0 ? aside : aside[..suffix];
        return $"{path} may have contained data that the cluster doesn't have, so it was moved to {aside}. The "
            + "program uses the cluster's database. To replace that database with this file, run this where the "
            + $"program runs: {RestoreCommand(path, aside)}. Delete the file when you no longer need it.";
    }

    /// <summary>The command that replaces the replicated database with the contents of a file.</summary>
    internal static string RestoreCommand(string database, string file) =>
        $"graft exec -- sqlite3 '{database}' \".restore '{file}'\"";

    /// <summary>Whether a crash interrupted a move, so that the file's WAL is aside and the file isn't.</summary>
    internal static bool IsHalfMoved(string path, string suffix) => File.Exists(NextName(path, suffix) + "-wal");

    /// <summary>Moves a database aside, with its WAL and journal.</summary>
    /// <returns>Its new path.</returns>
    internal string Move(string path, string suffix)
    {
        string aside = NextName(path, suffix);
        File.AppendAllLines(_list, [aside]);

        // The WAL first: without it the file would lack its last transactions.
        foreach (string end in ProgramDatabase.SidecarSuffixes.Where(end => File.Exists(path + end)))
        {
            File.Move(path + end, aside + end);
        }

        if (File.Exists(path))
        {
            File.Move(path, aside);
        }
        else
        {
            // Only a WAL was left. This reserves the name.
            File.Create(aside).Dispose();
        }

        return aside;
    }

    // A name is taken if a file of that name exists, or if a file beside it would be overwritten.
    private static string NextName(string path, string suffix)
    {
        string aside = path + suffix;
        for (int number = 2; File.Exists(aside) || Array.Exists(ProgramDatabase.SidecarSuffixes, Collides); number++)
        {
            aside = $"{path}{suffix}-{number}";
        }

        return aside;

        bool Collides(string end) => File.Exists(path + end) && File.Exists(aside + end);
    }
}
