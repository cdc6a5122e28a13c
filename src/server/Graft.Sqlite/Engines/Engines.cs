using Graft.Storage;

namespace Graft.Sqlite;

/// <summary>
/// The engines available to this node: the one that the node was started with, and those that use a saved copy of
/// another library (docs/internals/sqlite.md, E2).
/// </summary>
/// <param name="own">The engine that the node was started with.</param>
/// <param name="directory">The directory for library copies; null to keep none.</param>
/// <param name="followsForeignKeys">
/// Whether foreign key enforcement was left unconfigured, so that the node adopts the cluster's setting.
/// </param>
internal sealed class Engines(Engine own, string? directory, bool followsForeignKeys = false)
{
    private const string Suffix = ".library";
    private const string UnfinishedSuffix = ".tmp";

    // All combinations of settings that form an engine with a given library.
    private static readonly (bool ForeignKeys, SqlRules Rules)[] Settings =
    [
        .. RuleSets.All.Reverse().SelectMany(static rules => new[] { (true, rules), (false, rules) }),
    ];

    private volatile Engine _own = own;

    /// <summary>The engine that the node was started with. Thread-safe.</summary>
    internal Engine Own => _own;

    /// <summary>Adopts the cluster's foreign key setting, unless the node was started with an explicit one.</summary>
    internal void AdoptSettings(Fingerprint agreed)
    {
        if (followsForeignKeys && agreed.EnforcesForeignKeys != _own.ForeignKeys)
        {
            _own = new Engine(_own.Library, agreed.EnforcesForeignKeys, _own.Rules);
        }
    }

    /// <summary>
    /// Saves a copy of the library that this node was started with, because an upgrade to the next release replaces the
    /// original.
    /// </summary>
    /// <remarks>Copies are never deleted, because a snapshot may need them.</remarks>
    internal void KeepOwn() => LibraryCopyError = TryKeepOwn();

    /// <summary>The reason the copy could not be saved; null if the copy exists or is not needed.</summary>
    internal string? LibraryCopyError { get; private set; }

    private string? TryKeepOwn()
    {
        if (directory is null || File.Exists(PathOf(Own.Fingerprint.Value)))
        {
            return null;
        }

        try
        {
            if (Own.Library.FindFile() is not { } source)
            {
                return $"can't determine the file that '{Own.Library.Name}' was loaded from";
            }

            Directory.CreateDirectory(directory);
            string copyPath = PathOf(Own.Fingerprint.Value);
            File.Copy(source, copyPath + UnfinishedSuffix, overwrite: true);
            using (FileStream copy = File.Open(copyPath + UnfinishedSuffix, FileMode.Open, FileAccess.ReadWrite))
            {
                FileSync.Flush(copy);
            }

            File.Move(copyPath + UnfinishedSuffix, copyPath, overwrite: true);
            FileSync.FlushName(copyPath);
            return null;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return exception.Message;
        }
    }

    /// <summary>Finds the engine with the given fingerprint.</summary>
    /// <param name="fingerprint">The fingerprint, which comes from the log and is untrusted.</param>
    /// <returns>Null if this node does not have the engine.</returns>
    internal Engine? Find(string fingerprint)
    {
        if (fingerprint == Own.Fingerprint.Value)
        {
            return Own;
        }

        if (Of(Own.Library, fingerprint) is { } sameLibrary)
        {
            return sameLibrary;
        }

        if (directory is null || !Fingerprint.IsValue(fingerprint) || !Directory.Exists(directory))
        {
            return null;
        }

        // The library is usually in the file named after the fingerprint. But a library is saved under the fingerprint
        // that the node was started with, and may have run with older rules until the next release.
        string named = PathOf(fingerprint);
        return Directory
            .GetFiles(directory, $"*{Suffix}")
            .OrderBy(path => path != named)
            .ThenBy(static path => path, StringComparer.Ordinal)
            .Select(path => Kept(path, fingerprint))
            .FirstOrDefault(static engine => engine is not null);
    }

    /// <summary>Whether an engine differs from this node's at most in rules and settings. Thread-safe.</summary>
    internal bool HasOwnLibrary(string fingerprint) => Of(Own.Library, fingerprint) is not null;

    private Engine? Kept(string path, string fingerprint)
    {
        try
        {
            var library = SqliteLibrary.Load(path);
            return Of(Own.Library.IsMetered ? MeteredLibraries.For(library) : library, fingerprint);
        }
        catch (SqliteLibraryException)
        {
            // The copy can't be loaded, for example because it is for another CPU architecture or on a noexec mount.
            // The caller reports the missing engine.
            return null;
        }
    }

    private static Engine? Of(SqliteLibrary library, string fingerprint) =>
        Settings
            .Select(setting => new Engine(library, setting.ForeignKeys, setting.Rules))
            .FirstOrDefault(engine => engine.Fingerprint.Value == fingerprint);

    private string PathOf(string fingerprint) => Path.Combine(directory!, fingerprint + Suffix);
}
