using Graft.Consensus;

namespace Graft.Archive;

/// <summary>A run whose entries were read back. See <see cref="CheckedObject"/> for the properties.</summary>
internal sealed class CheckedRun(LogRun run)
{
    internal LogRun Run => run;

    internal DateTimeOffset? FirstTime { get; private set; }

    internal LogIndex LibraryChange { get; private set; }

    internal LogIndex Switch { get; private set; }

    internal IReadOnlyList<(LogIndex Entry, LogIndex Command)> Skipped { get; private set; } = [];

    /// <summary>Reads a tail or a sealed segment in full. The group only interprets the commands.</summary>
    /// <exception cref="ArchiveException">The object is unreadable, or the storage doesn't respond.</exception>
    internal static async Task<List<CheckedRun>> ReadAsync(
        IArchiveStore store,
        string name,
        ArchiveKeys keys,
        IArchivedGroup group,
        CancellationToken cancellation
    )
    {
        using LogObject log = await LogObject.OpenAsync(store, name, keys, cancellation);
        var runs = new List<CheckedRun>(log.Runs.Count);
        while (await log.ReadAsync(cancellation) is { } entry)
        {
            if (entry.Id.Index == log.Run.First)
            {
                runs.Add(new(log.Run));
            }

            CheckedRun read = runs[^1];
            read.FirstTime ??= EntryText.TimeOf(entry.Kind, entry.Payload);

            // Any library can apply effects.
            bool needsLibrary = group.ChangesLibrary(entry) && EffectsEntry.HeaderOf(entry) is null;
            read.LibraryChange = needsLibrary ? entry.Id.Index : read.LibraryChange;
            read.Switch = EffectsEntry.EndsStatements(entry) ? entry.Id.Index : read.Switch;
            if (LogReplay.SkippedBy(entry) is { } index)
            {
                read.Skipped = [.. read.Skipped, (index, entry.Id.Index)];
            }
        }

        return runs;
    }
}
