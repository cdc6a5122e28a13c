using Graft.Run.Files;
using Graft.Run.Supervisor;

namespace Graft.Run;

/// <summary>Replicates the mode of the directory of each database that isn't in a replicated directory.</summary>
/// <remarks>
/// The tree has no entry for such a directory. The modes are stored as the modification time of the database's entry,
/// which is otherwise unused, and which release 0.6.0 and backups preserve. Bits 0 to 11 are the directory's mode, bits
/// 12 to 20 are the permissions that all of its ancestors grant, and bit 21 is set. No real file is that old. The unit
/// is seconds, because a backup's file system may round the time.
/// </remarks>
internal static class DatabaseDirectory
{
    private const int AncestorsShift = 12;
    private const int MarkerShift = 21;
    private const long NanosecondsPerSecond = 1_000_000_000;
    private const uint ModeBits = 0xFFF;
    private const uint Permissions = 0x1FF;
    private const uint OwnerAccess = 0x1C0;
    private const uint OthersAccess = 0x3F;
    private const uint Sticky = 0x200;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>Keeps the tree's modes equal to this machine's, until the run's processes have exited.</summary>
    internal static async Task TrackAsync(
        PageRun run,
        ITreeReader tree,
        IReadOnlyList<ProgramDatabase> databases,
        CancellationToken ended
    )
    {
        bool isLast;
        do
        {
            await Task.Delay(PollInterval, ended).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            isLast = ended.IsCancellationRequested;
            foreach (ProgramDatabase database in databases)
            {
                if (FindChange(tree, database) is not { } attributes)
                {
                    continue;
                }

                // A refused change is sent again by the next iteration.
                TreeBatch batch = run.NewBatch();
                batch.TryAddAttributes(TreePath.Of(database.Name), attributes);
                if ((await run.SendAsync(batch)).Outcome == PageOutcome.RunIsOver)
                {
                    return;
                }
            }
        } while (!isLast);
    }

    /// <summary>Creates a database's directory, or removes the permissions that the replicated mode lacks.</summary>
    /// <remarks>An existing directory never gains permissions, because it may contain other private files.</remarks>
    /// <param name="path">The directory.</param>
    /// <param name="replicated">The attributes of the database in the tree.</param>
    /// <param name="ownership">The database's owner, who needs to create sidecars in the directory.</param>
    /// <returns>A message for the log if an existing directory was changed, or else null.</returns>
    internal static string? Prepare(string path, EntryAttributes replicated, FileOwnership? ownership)
    {
        (long seconds, long fraction) = Math.DivRem(replicated.ModifiedNs, NanosecondsPerSecond);
        bool isKnown = fraction == 0 && seconds >> MarkerShift == 1;
        uint modes = isKnown ? (uint)seconds : 0;
        if (!Directory.Exists(path))
        {
            Create(path, modes & ModeBits, (modes >> AncestorsShift) & Permissions, ownership);
            return null;
        }

        // A directory of another user, or a shared one such as /tmp, doesn't belong to the application.
        if (
            !isKnown
            || DatabaseOwnership.Examine(path) is not { } local
            || local.User != ownership?.User
            || (!Environment.IsPrivilegedProcess && local.User != (uint)Linux.Call(SystemCall.User))
            || (local.Mode & Sticky) != 0
            || (local.Mode & OthersAccess & ~modes) == 0
        )
        {
            return null;
        }

        uint mode = local.Mode & (modes | ~OthersAccess);
        DatabaseOwnership.Apply(path, local with { Mode = mode });
        return $"Changed the mode of {path} from {Convert.ToString(local.Mode, 8)} to {Convert.ToString(mode, 8)}, "
            + "because the database's directory was that private when the application last ran. To grant more "
            + "permissions, run chmod on every machine while the application is running.";
    }

    private static void Create(string path, uint mode, uint ancestors, FileOwnership? ownership)
    {
        if (!Directory.Exists(path))
        {
            Create(Path.GetDirectoryName(path)!, ancestors, ancestors, ownership);
            Directory.CreateDirectory(path);
            DatabaseOwnership.Apply(path, ownership is { } owner ? owner with { Mode = mode | OwnerAccess } : null);
        }
    }

    // The file's own mode is read again, so that this change can't undo a concurrent one of CommitQueue.
    private static EntryAttributes? FindChange(ITreeReader tree, ProgramDatabase database)
    {
        var name = TreePath.Of(database.Name);
        if (!name.IsRoot || !tree.TryFind(name, out TreeEntry entry) || entry.Attributes.Mode == 0)
        {
            return null;
        }

        try
        {
            string path = database.RealPath;
            return
                (ReadModes(Path.GetDirectoryName(path)!) * NanosecondsPerSecond) is { } modes
                && modes != entry.Attributes.ModifiedNs
                && DatabaseOwnership.Examine(path) is { } file
                ? new EntryAttributes((ushort)file.Mode, file.User, file.Group, modes)
                : null;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // The supervisor reports a database whose path can't be resolved.
            return null;
        }
    }

    private static long? ReadModes(string directory)
    {
        uint ancestors = Permissions;
        for (string? above = Path.GetDirectoryName(directory); above is not null; above = Path.GetDirectoryName(above))
        {
            ancestors &= DatabaseOwnership.Examine(above)?.Mode ?? 0;
        }

        return (1u << MarkerShift) | (ancestors << AncestorsShift) | DatabaseOwnership.Examine(directory)?.Mode;
    }
}
