using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Graft.Consensus;

namespace Graft.Storage;

/// <summary><content>Lists snapshots, selects the one to start from, and prunes old ones.</content></summary>
internal sealed partial class SnapshotStore
{
    /// <summary>
    /// Lists a group's snapshots, newest first. Reads and verifies each one completely, and changes nothing.
    /// </summary>
    /// <exception cref="DiskException">A snapshot could not be opened.</exception>
    public IReadOnlyList<SnapshotListing> List(GroupId group)
    {
        var listings = new List<SnapshotListing>();
        foreach (EntryId last in Positions(group))
        {
            if (TryVerify(group, last, out SnapshotVerdict? verdict, out _))
            {
                listings.Add(new SnapshotListing(last, verdict));
            }
        }

        return listings;
    }

    /// <summary>
    /// Finds the snapshot to start from: the newest one that passes full verification. That snapshot is durable when
    /// this method returns.
    /// </summary>
    /// <param name="group">The group.</param>
    /// <param name="warnings">
    /// Receives a warning for each newer, corrupt snapshot. Such files are set aside (renamed), not deleted (D3 in
    /// docs/internals/snapshot-format.md).
    /// </param>
    /// <returns>
    /// The snapshot, or null if there is none. The caller must decide whether the log compensates for a corrupt one.
    /// </returns>
    /// <exception cref="SnapshotException">
    /// The newest intact snapshot belongs to another cluster or has a newer format. An older snapshot is not used
    /// instead, because the entries that follow the older one may have been compacted.
    /// </exception>
    /// <exception cref="StorageFailedException">The directory could not be fsynced.</exception>
    /// <exception cref="DiskException">
    /// A snapshot could not be opened. The snapshot is not necessarily corrupt.
    /// </exception>
    public Snapshot? FindNewestValid(GroupId group, ICollection<SnapshotWarning> warnings)
    {
        ArgumentNullException.ThrowIfNull(warnings);
        foreach (EntryId last in Positions(group))
        {
            if (!TryVerifyOrSetAside(group, last, warnings, out SnapshotVerdict? verdict))
            {
                continue;
            }

            switch (verdict.Validity)
            {
                case SnapshotValidity.Valid:
                    ThrowIfFailed();
                    FlushNames(group);
                    _disk.Tracking()?.Add(SnapshotPaths.Snapshot(group, last), FileUse.Snapshot);
                    return verdict.Description!.Snapshot;

                case SnapshotValidity.Damaged:
                    break;

                default:
                    throw SnapshotException.Of(verdict.File, verdict.Fault!);
            }
        }

        return null;
    }

    /// <summary>Finds the groups whose newest snapshot another process has deleted or changed.</summary>
    /// <inheritdoc cref="TrackedFile.FindChange" path="/exception"/>
    internal List<(GroupId Group, string Change)> FindLost()
    {
        List<(GroupId, string)> lost = [];
        TrackedFile[] all = _disk.Tracking()?.List(FileUse.Snapshot) ?? [];
        foreach (
            IGrouping<string, TrackedFile> files in all.GroupBy(
                static file => file.Path.Split('/')[1],
                StringComparer.Ordinal
            )
        )
        {
            TrackedFile newest = files.Last();
            if (
                SnapshotPaths.TryParseGroup(files.Key, out GroupId group)
                && SnapshotPaths.TryParseSnapshot(newest.Path.Split('/')[^1], out EntryId last)
                && newest.FindDamage(() => IsValid(group, last)) is { } change
            )
            {
                lost.Add((group, change));
                lock (_lock)
                {
                    // The next snapshot may have to create the directory again.
                    _durable.Remove(group);
                }
            }
        }

        return lost;

        bool IsValid(GroupId group, EntryId last) =>
            TryVerify(group, last, out SnapshotVerdict? verdict, out _) && verdict.Validity == SnapshotValidity.Valid;
    }

    /// <summary>Deletes all but the newest valid snapshots, and any partial transfers that they supersede.</summary>
    /// <param name="group">The group.</param>
    /// <param name="keep">
    /// The number of valid snapshots to keep; at least 1. Each is verified now. Corrupt ones don't count and are set
    /// aside.
    /// </param>
    /// <param name="warnings">
    /// Receives warnings about files that are corrupt, belong to another cluster, have a newer format, or couldn't be
    /// deleted.
    /// </param>
    /// <returns>
    /// The durably deleted files, oldest first. A file that is open or being replaced is left for a later call.
    /// </returns>
    /// <exception cref="StorageFailedException">
    /// The store has failed permanently, in this or an earlier call.
    /// </exception>
    public IReadOnlyList<string> Prune(GroupId group, int keep, ICollection<SnapshotWarning> warnings)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(keep, 1);
        ArgumentNullException.ThrowIfNull(warnings);
        ThrowIfFailed();
        EntryId? newest = null;
        int kept = 0;
        var superseded = new Stack<string>();
        foreach (EntryId last in Positions(group))
        {
            if (
                !TryVerifyOrSetAside(group, last, warnings, out SnapshotVerdict? verdict)
                || verdict.Validity == SnapshotValidity.Damaged
            )
            {
                continue;
            }

            if (verdict.Fault is { } fault)
            {
                warnings.Add(
                    new SnapshotWarning(
                        verdict.File,
                        "the snapshot was not pruned, because it belongs to another cluster or has an unsupported "
                            + $"format: {fault}.",
                        fault
                    )
                );
            }
            else if (kept < keep)
            {
                kept++;
                newest ??= last;
            }
            else
            {
                superseded.Push(verdict.File);
            }
        }

        if (newest is not { } successor)
        {
            return [];
        }

        // Make the successor's name durable first, so that a crash can't lose both the old snapshot and the new one
        // (H22 in docs/internals/museum.md).
        FlushNames(group);
        var deleted = new List<string>();
        DeleteUnused(superseded, deleted, warnings);
        DeleteStalePartials(group, successor, deleted, warnings);
        if (deleted.Count > 0)
        {
            FlushNames(group);
        }

        return deleted;
    }

    /// <summary>Returns whether a snapshot is a group's newest, and has predecessors. Reads only file names.</summary>
    /// <exception cref="DiskException">The directory could not be read.</exception>
    internal bool Supersedes(GroupId group, EntryId last) => Positions(group) is [var newest, _, ..] && newest == last;

    /// <summary>
    /// Deletes the snapshots of a removed group. Files that are being read or written are skipped, so call this again
    /// at the next start.
    /// </summary>
    /// <param name="group">The group.</param>
    /// <exception cref="DiskException">The directory could not be read.</exception>
    public void Remove(GroupId group)
    {
        string directory = SnapshotPaths.Directory(group);
        lock (_lock)
        {
            // No fsync: a file that reappears after a crash is deleted next time.
            DeleteIn(
                directory,
                name => !_pins.ContainsKey($"{directory}/{name}") && !_claims.Contains($"{directory}/{name}"),
                warnings: null
            );

            // Every start reads all snapshot directories. A writer may be about to create a file in this one.
            if (!_claims.Any(claim => claim.StartsWith($"{directory}/", StringComparison.Ordinal)))
            {
                _durable.Remove(group);
                _disk.DeleteIfEmpty(directory);
            }
        }
    }

    private void DeleteUnused(
        IEnumerable<string> oldestFirst,
        List<string> deleted,
        ICollection<SnapshotWarning> warnings
    )
    {
        foreach (string path in oldestFirst)
        {
            // Hold the lock, so that the file can't be opened between the check and the deletion.
            lock (_lock)
            {
                if (!_pins.ContainsKey(path) && !_claims.Contains(path) && TryDelete(path, warnings))
                {
                    deleted.Add(path);
                }
            }
        }
    }

    private void DeleteStalePartials(
        GroupId group,
        EntryId newest,
        List<string> deleted,
        ICollection<SnapshotWarning> warnings
    )
    {
        string directory = SnapshotPaths.Directory(group);
        lock (_lock)
        {
            if (_claims.Contains(directory + SnapshotPaths.ReceivingSuffix))
            {
                return;
            }

            foreach (string name in _disk.ListFiles(directory))
            {
                string path = $"{directory}/{name}";
                if (
                    SnapshotPaths.IsReceiving(name)
                    && SnapshotPaths.TryParsePosition(name, out EntryId last)
                    && last.Index <= newest.Index
                    && TryDelete(path, warnings)
                )
                {
                    deleted.Add(path);
                }
            }
        }
    }

    /// <summary>
    /// Returns the snapshots' positions, newest first. If two have the same index, only the one with the later term can
    /// belong to the current log.
    /// </summary>
    private List<EntryId> Positions(GroupId group)
    {
        var positions = new List<EntryId>();
        foreach (string name in _disk.ListFiles(SnapshotPaths.Directory(group)))
        {
            if (SnapshotPaths.TryParseSnapshot(name, out EntryId last))
            {
                positions.Add(last);
            }
        }

        // Names are in ordinal order, which is the order of index and then of term.
        positions.Reverse();
        return positions;
    }

    /// <summary>Verifies a snapshot, and renames a corrupt one so that it is not used again.</summary>
    /// <returns>False if the file has disappeared since it was listed.</returns>
    private bool TryVerifyOrSetAside(
        GroupId group,
        EntryId last,
        ICollection<SnapshotWarning> warnings,
        [NotNullWhen(true)] out SnapshotVerdict? verdict
    )
    {
        while (TryVerify(group, last, out verdict, out long releasedClaims))
        {
            if (verdict.Validity != SnapshotValidity.Damaged || TrySetAside(group, verdict, releasedClaims, warnings))
            {
                return true;
            }
        }

        return false;
    }

    /// <returns>False if the file has disappeared since it was listed.</returns>
    private bool TryVerify(
        GroupId group,
        EntryId last,
        [NotNullWhen(true)] out SnapshotVerdict? verdict,
        out long releasedClaims
    )
    {
        string path = SnapshotPaths.Snapshot(group, last);
        lock (_lock)
        {
            releasedClaims = _releasedClaims;
        }

        Pin(path);
        try
        {
            verdict = SnapshotTools.Verify(_disk, path, Expect(group, last));
            return true;
        }
        catch (DiskException exception) when (exception.Error == DiskError.NotFound)
        {
            verdict = null;
            return false;
        }
        finally
        {
            Unpin(path);
        }
    }

    /// <returns>
    /// False, with no effect, if an intact file may have replaced the corrupt one since the verification.
    /// </returns>
    private bool TrySetAside(
        GroupId group,
        SnapshotVerdict verdict,
        long releasedClaims,
        ICollection<SnapshotWarning> warnings
    )
    {
        ThrowIfFailed();
        SnapshotFault fault = verdict.Fault!;
        string reason = $"the snapshot is corrupt {fault}.";
        string target = verdict.File + SnapshotPaths.DamagedSuffix;
        try
        {
            lock (_lock)
            {
                if (_claims.Contains(verdict.File))
                {
                    warnings.Add(
                        new SnapshotWarning(
                            verdict.File,
                            $"{reason} The file is skipped, and a replacement is being written or received.",
                            fault
                        )
                    );
                    return true;
                }

                if (_releasedClaims != releasedClaims)
                {
                    return false;
                }

                // Find an unused name, because renaming would overwrite an earlier corrupt file that is kept for
                // inspection.
                for (int number = 2; _disk.FileExists(target); number++)
                {
                    target = string.Create(
                        CultureInfo.InvariantCulture,
                        $"{verdict.File}{SnapshotPaths.DamagedSuffix}.{number}"
                    );
                }

                _disk.Rename(verdict.File, target);
            }
        }
        catch (DiskException exception)
        {
            warnings.Add(
                new SnapshotWarning(
                    verdict.File,
                    $"{reason} The file is skipped, but could not be renamed. {exception.Message}",
                    fault
                )
            );
            return true;
        }

        FlushNames(group);
        warnings.Add(
            new SnapshotWarning(verdict.File, $"{reason} The file is skipped, and was renamed to {target}.", fault)
        );
        return true;
    }
}
