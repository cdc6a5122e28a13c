using System.Collections.Concurrent;
using System.Globalization;
using System.IO.Hashing;
using System.Text;
using Graft.Network;
using Graft.Run.Files;

namespace Graft.Run;

/// <summary>
/// Lists and hashes this machine's databases while the cluster has no data, so that the leader can compare the machines
/// (<see cref="DatabaseAdoption"/>).
/// </summary>
/// <param name="options">The application's options.</param>
/// <param name="tree">This node's replica.</param>
/// <param name="directories">The replicated directories on this machine, or null if there are none.</param>
internal sealed class InitialDatabases(ProgramOptions options, ITreeReader tree, ProgramDirectories? directories)
{
    private const int DescribedMax = 2;

    // After a pass, the loop pauses for this many times as long as the listing took.
    private const int PauseFactor = 4;

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<string, DatabaseInventory> _inventories = new(StringComparer.Ordinal);
    private readonly Dictionary<string, (DatabaseStamp Stamp, string Fingerprint)> _hashed = new(
        StringComparer.Ordinal
    );

    /// <summary>Adds the inventories for the databases and directories that the cluster lacks to a report.</summary>
    internal NodeVitals AddTo(NodeVitals vitals) =>
        _inventories
            .Where(each => !tree.TryFind(TreePath.Of(each.Key), out TreeEntry entry) || entry.IsIncomplete)
            .Aggregate(vitals, static (report, each) => each.Value.AddTo(report, each.Key));

    /// <summary>Follows the operator's changes to the files, until the cluster has data.</summary>
    internal async Task RunAsync(CancellationToken stop)
    {
        while (IsNeeded(stop))
        {
            TimeSpan listing = await Task.Run(() => Refresh(stop), CancellationToken.None);
            await Task.Delay(Pause + (listing * PauseFactor), stop)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Updates the inventories. Reads only the databases that have changed.</summary>
    /// <returns>The time that it took to list the databases.</returns>
    internal TimeSpan Refresh(CancellationToken stop)
    {
        long started = TimeProvider.System.GetTimestamp();
        Dictionary<string, Found[]> listed = new(StringComparer.Ordinal);
        foreach (ProgramDatabase database in options.Databases.Where(static each => TreePath.Of(each.Name).IsRoot))
        {
            Try(database.Name, () => listed[database.Name] = Examine(database.Exists ? [database] : []));
        }

        foreach (ProgramRoot root in options.Roots)
        {
            Try(root.Name, () => listed[root.Name] = Examine(ListDatabases(root, stop)));
        }

        // A machine that alone has databases is chosen without their hashes, so the listings are reported first.
        TimeSpan listing = TimeProvider.System.GetElapsedTime(started);
        foreach ((string name, Found[] found) in listed)
        {
            if (found.Length == 0 || !Array.TrueForAll(found, IsHashed))
            {
                _inventories[name] = new DatabaseInventory(found.Length == 0 ? [] : null, Describe(found));
            }
        }

        foreach ((string name, Found[] found) in listed)
        {
            Try(name, () => _inventories[name] = new DatabaseInventory(Hash(found, stop), Describe(found)));
        }

        return listing;
    }

    private static Found[] Examine(IEnumerable<ProgramDatabase> databases) =>
        [
            .. databases
                .Select(static each => new Found(each.Name, each.RealPath, DatabaseStamp.Read(each.RealPath)))
                .OrderByDescending(static each => each.Stamp.Bytes)
                .ThenBy(static each => each.Name, StringComparer.Ordinal),
        ];

    private static string Describe(Found[] found)
    {
        string largest = string.Join(
            ", ",
            found
                .Take(DescribedMax)
                .Select(static each =>
                    $"{each.Name.ReplaceLineEndings(" ")} ({Words.Bytes(each.Stamp.Bytes)}, modified "
                    + $"{each.Stamp.Modified.ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture)} UTC)"
                )
        );
        return found.Length == 0 ? "no database"
            : found.Length > DescribedMax
                ? $"{largest} and {Words.Count(found.Length - DescribedMax, "other database")}"
            : largest;
    }

    private bool IsNeeded(CancellationToken stop) => !stop.IsCancellationRequested && tree.EntryCount == 0;

    private IEnumerable<ProgramDatabase> ListDatabases(ProgramRoot root, CancellationToken stop) =>
        directories!
            .ListSqliteFiles(root, () => IsNeeded(stop))
            .Select(path => new ProgramDatabase($"{path}", directories.Locate(path)));

    private void Try(string name, Action action)
    {
        try
        {
            action();
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            string reason = failure.Message.ReplaceLineEndings(" ").TrimEnd('.');
            _inventories[name] = new DatabaseInventory(null, $"files that Graft can't read ({reason})");
        }
    }

    private bool IsHashed(Found database) =>
        _hashed.TryGetValue(database.Name, out (DatabaseStamp Stamp, string Fingerprint) known)
        && known.Stamp == database.Stamp;

    // Returns null if the hashes are no longer needed.
    private string[]? Hash(Found[] found, CancellationToken stop)
    {
        foreach (Found database in found.Where(each => !IsHashed(each)))
        {
            if (Hash(database, stop) is not { } fingerprint)
            {
                return null;
            }

            _hashed[database.Name] = (database.Stamp, fingerprint);
        }

        string[] all = [.. found.Select(each => _hashed[each.Name].Fingerprint)];
        return !IsNeeded(stop) ? null
            : all.Length <= DatabaseInventory.FingerprintsMax ? all
            : [Convert.ToHexString(XxHash3.Hash(Encoding.UTF8.GetBytes(string.Concat(all))))];
    }

    // The bytes are hashed instead of the pages, because the file may have a hot journal, or not be a database.
    private string? Hash(Found database, CancellationToken stop)
    {
        var hash = new XxHash3();
        hash.Append(Encoding.UTF8.GetBytes(database.Name));
        byte[] buffer = new byte[1 << 16];
        foreach (string suffix in (string[])["", "-wal", "-journal"])
        {
            hash.Append([0]);
            using Stream file = File.Exists(database.Path + suffix)
                ? new FileStream(database.Path + suffix, FileMode.Open, FileAccess.Read, FileShare.ReadWrite)
                : Stream.Null;
            while (file.Read(buffer) is > 0 and int length)
            {
                if (!IsNeeded(stop))
                {
                    return null;
                }

                hash.Append(buffer.AsSpan(0, length));
            }
        }

        return Convert.ToHexString(hash.GetCurrentHash());
    }

    private sealed record Found(string Name, string Path, DatabaseStamp Stamp);
}
