using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>Reads a group's log outside the group's turns, because the disk may be slow.</summary>
internal sealed class LogReader(GroupServices services, GroupId group, GroupInbox inbox) : IDisposable
{
    private readonly SlotQueue _replays = new(services.LimitsOf(group)?.Replays, inbox);
    private readonly SlotQueue _catchUps = new(services.LimitsOf(group)?.CatchUps, inbox);

    public void Dispose()
    {
        _replays.Dispose();
        _catchUps.Dispose();
    }

    /// <summary>Starts reading old entries. The result arrives as an input of the group.</summary>
    /// <param name="order">The outgoing message that the entries are for, or null if they are to be applied.</param>
    /// <param name="first">The first entry.</param>
    /// <param name="last">The last entry.</param>
    internal void Load(Message? order, LogIndex first, LogIndex last) =>
        (order is null ? _replays : _catchUps).Add(() => StartLoad(order, first, last));

    /// <summary>Takes back the result of <see cref="Load"/>, whose entries are no longer in use.</summary>
    internal void Return(EntryLoad load)
    {
        (load.Order is null ? _replays : _catchUps).Release();
        services.Loads.Return(load);
    }

    /// <summary>Stops waiting for the return of the entries to apply, because the applier has dropped them.</summary>
    internal void ForgetReplays() => _replays.Release(int.MaxValue);

    private void StartLoad(Message? order, LogIndex first, LogIndex last)
    {
        EntryLoad load = services.Loads.Rent();
        (load.Order, load.First, load.Last) = (order, first, last);
        services.Disk.Watch.BeginLoad();
        services.Lane.PostRead(() =>
        {
            load.Outcome = services.Log.Read(group, load.First, load.Last, load.Buffer);
            services.Disk.Watch.EndLoad();
            inbox.Report(static inputs => inputs.Loaded, load);
        });
    }

    /// <summary>Searches committed entries for a command that skips a given entry.</summary>
    /// <param name="skipped">The entry to be skipped.</param>
    /// <param name="first">The first index to search.</param>
    /// <param name="last">The last index to search. The search may stop earlier.</param>
    /// <param name="onSearched">
    /// Called in the group's turn with the last index searched and whether the command was found.
    /// </param>
    internal void FindSkip(
        LogIndex skipped,
        LogIndex first,
        LogIndex last,
        Action<LogIndex, bool, Instant> onSearched
    ) =>
        services.Lane.PostRead(() =>
        {
            var buffer = new EntryBuffer();
            LogReadOutcome outcome = services.Log.Read(group, first, last, buffer);
            bool isRead = outcome == LogReadOutcome.Read;
            LogIndex through = isRead && buffer.Entries.Count > 0 ? buffer.Entries[^1].Id.Index : last;
            bool isFound = isRead && buffer.Entries.Any(entry => LogReplay.SkippedBy(entry) == skipped);
            inbox.Post(now => onSearched(through, isFound, now));
        });

    /// <summary>Reads entries for display, up to the requested range or as many as fit.</summary>
    internal Task<LogPage> ReadPageAsync(LogIndex first, LogIndex last, VoidEntrySet voids)
    {
        var done = new TaskCompletionSource<LogPage>(TaskCreationOptions.RunContinuationsAsynchronously);
        services.Lane.Post(() =>
        {
            var buffer = new EntryBuffer();
            LogReadOutcome outcome = services.Log.Read(group, first, last, buffer);
            if (outcome == LogReadOutcome.Damaged)
            {
                services.Failure.ReportDamage(group, first, last);
            }

            IEnumerable<LogLine> lines = buffer.Entries.Select(entry =>
                Describe(entry) with
                {
                    IsVoid = voids.IsVoid(entry.Id.Index) == true,
                }
            );
            done.SetResult(new LogPage([.. lines], outcome == LogReadOutcome.NotInLog));
        });
        return done.Task;
    }

    /// <summary>Reads raw entries, up to the size limit.</summary>
    internal Task<EntryPage> ReadEntriesAsync(LogIndex first, LogIndex last, int bytesMax)
    {
        var done = new TaskCompletionSource<EntryPage>(TaskCreationOptions.RunContinuationsAsynchronously);
        services.Lane.PostRead(() =>
        {
            var buffer = new EntryBuffer(bytesMax);
            LogReadOutcome outcome = services.Log.Read(group, first, last, buffer);
            if (outcome == LogReadOutcome.Damaged)
            {
                services.Failure.ReportDamage(group, first, last);
            }

            done.SetResult(new EntryPage(buffer.Entries, last, outcome == LogReadOutcome.NotInLog));
        });
        return done.Task;
    }

    // The buffer belongs to this read alone, so the result may reference the bytes without copying.
    private static LogLine Describe(StoredEntry entry) =>
        entry.Kind == EntryKind.Command
        && !entry.IsHeaderOnly
        && EntryEnvelope.TryRead(entry.Payload, out EntryEnvelope envelope, out ReadOnlyMemory<byte> command)
            ? new LogLine(
                entry.Id,
                envelope.Body switch
                {
                    EntryBody.Part => "EffectsPart",
                    EntryBody.Effects when command.IsEmpty => "Effects",
                    _ => $"{envelope.Form}",
                },
                DateTimeOffset.UnixEpoch.AddTicks(envelope.WallTicks),
                envelope.Session,
                envelope.Sequence,
                envelope.Form == WriteForm.Command ? command : default
            )
            : new LogLine(entry.Id, $"{entry.Kind}", null, 0, 0, default);
}
