using Graft.Consensus;
using Graft.Network;
using Graft.Storage;

namespace Graft;

/// <summary>
/// Reconstructs the state of a group at a given log entry, from a snapshot and the entries after it. Needs no node or
/// network.
/// </summary>
/// <remarks>
/// <para>
/// Entries are applied by the same code as on a node, so sessions and duplicate commands have the same effect. Whenever
/// a call returns, an on-disk state machine has committed all applied entries, and may be queried directly until the
/// next call.
/// </para>
/// <para>Calls must not overlap. After an exception, only <see cref="DisposeAsync"/> may be called.</para>
/// </remarks>
internal sealed class LogReplay : IAsyncDisposable
{
    // The same batch size that a node uses for its state machine.
    private const int MaxBatchBytes = 1 << 20;

    private readonly ReplayHost _host;
    private readonly ReplayOptions _options;
    private readonly Applier _applier;
    private readonly ApplyWork _work = new();
    private Exception? _failure;

    private LogReplay(IStateMachine machine, MachineContext context, ReplayOptions options)
    {
        (_options, _host) = (options, new(options.OnIneffective));

        // A replayed state belongs to no node and is excluded from digest comparison.
        _applier = new Applier(context, machine, _host) { ReplayedThrough = new LogIndex(ulong.MaxValue) };
    }

    /// <summary>The last applied entry, or zero if there is none.</summary>
    internal EntryId Applied { get; private set; }

    /// <summary>The log time at <see cref="Applied"/>. No applied command has a later timestamp.</summary>
    internal DateTimeOffset Time { get; private set; } = DateTimeOffset.UnixEpoch;

    /// <summary>Whether the replay has reached its stop point. Later entries are not applied.</summary>
    internal bool HasStopped { get; private set; }

    /// <summary>Whether the state replicates effects, as of <see cref="Applied"/>.</summary>
    internal bool ReplicatesEffects => _applier.State.Executions.HasSwitched;

    /// <summary>The registry of groups at <see cref="Applied"/>. Empty unless this is the default group.</summary>
    internal GroupRegistry Groups => _applier.State.Groups;

    /// <summary>
    /// Returns whether a write's entry up to <see cref="Applied"/> was void and so had no effect, or null if the entry
    /// is too old to tell.
    /// </summary>
    internal bool? IsVoid(LogIndex entry) => _applier.State.Executions.Voids.IsVoid(entry);

    /// <summary>Starts a replay from a snapshot or from an empty state.</summary>
    /// <param name="machine">
    /// The state machine that receives the state and is disposed with the replay. An on-disk state machine continues
    /// from its own state if the snapshot is older.
    /// </param>
    /// <param name="context">
    /// Identifies the state. The cluster and group must match the snapshot; the node is arbitrary.
    /// </param>
    /// <param name="snapshot">A node's snapshot, which the replay closes, or null for an empty state.</param>
    /// <param name="options">Where to stop.</param>
    /// <exception cref="ArgumentException">The snapshot belongs to another cluster or group.</exception>
    /// <exception cref="InvalidDataException">
    /// The state is past the stop point, or includes an entry that the log marks as skipped. Use an older snapshot.
    /// </exception>
    /// <exception cref="ApplyHaltedException">
    /// The state machine failed to restore the state, for example because the snapshot is corrupt.
    /// </exception>
    internal static async Task<LogReplay> BeginAsync(
        IStateMachine machine,
        MachineContext context,
        SnapshotReader? snapshot = null,
        ReplayOptions? options = null
    )
    {
        ArgumentNullException.ThrowIfNull(machine);
        ArgumentNullException.ThrowIfNull(context);
        if (snapshot?.Description is { } found && (found.Cluster != context.Cluster || found.Group != context.Group))
        {
            throw new ArgumentException(
                $"The snapshot belongs to {found.Group} of cluster {found.Cluster}, but a snapshot of "
                    + $"{context.Group} of cluster {context.Cluster} is required.",
                nameof(snapshot)
            );
        }

        RestoreRequest? restore = snapshot is null
            ? null
            : new(snapshot.Snapshot.Last, new SnapshotContentReader(snapshot), IsWithoutMachine: false);
        return await BeginFromAsync(machine, context, restore, options ?? new ReplayOptions());
    }

    /// <summary>
    /// Starts a replay from the content of a snapshot, which the replay closes, or from an empty state.
    /// </summary>
    /// <inheritdoc cref="BeginAsync(IStateMachine, MachineContext, SnapshotReader, ReplayOptions)" path="/exception"/>
    internal static async Task<LogReplay> BeginFromAsync(
        IStateMachine machine,
        MachineContext context,
        RestoreRequest? restore,
        ReplayOptions options
    )
    {
        var replay = new LogReplay(machine, context, options);
        try
        {
            await replay.BeginAsync(restore);
            return replay;
        }
        catch
        {
            await (restore?.Content ?? Stream.Null).DisposeAsync();
            await replay.DisposeAsync();
            throw;
        }
    }

    private async Task BeginAsync(RestoreRequest? restore)
    {
        _applier.Start();
        if (_applier.IsOnDisk)
        {
            Reach(await _host.RequestAsync(_applier.Open));
        }

        if (restore is not null)
        {
            Reach(await _host.RequestAsync(() => _applier.Submit(restore)));
        }

        if (Applied.Index > _options.Through || (Applied != EntryId.Zero && Time > _options.Until))
        {
            throw new InvalidDataException(
                "The replay cannot stop at the requested point, because its initial state is already at entry "
                    + $"{Applied.Index} ({Time:u}). Start from an older snapshot."
            );
        }

        HasStopped = Applied.Index == _options.Through;
        foreach (LogIndex entry in _options.Skipped)
        {
            if (entry > Applied.Index)
            {
                _applier.Submit(new SkipRequest(entry));
            }
            else if (!_host.Skipped.Contains(entry))
            {
                throw SkippedEntryError(entry);
            }
        }
    }

    /// <summary>Returns the index that a skip command refers to, or null if the entry is not a skip command.</summary>
    /// <param name="entry">A committed entry.</param>
    internal static LogIndex? SkippedBy(in StoredEntry entry) =>
        entry is { Kind: EntryKind.Command, IsHeaderOnly: false }
        && EntryEnvelope.TryRead(entry.Payload, out EntryEnvelope envelope, out ReadOnlyMemory<byte> command)
        && envelope.Form == WriteForm.SkipEntry
        && SkipCommand.TryRead(command.Span, out LogIndex skipped)
        && skipped < entry.Id.Index
            ? skipped
            : null;

    /// <summary>Applies committed entries, up to the stop point.</summary>
    /// <param name="entries">
    /// Entries in order, with no gap after <see cref="Applied"/>. Entries that are already applied are ignored. Their
    /// bytes must not change until the call completes.
    /// </param>
    /// <returns>Whether more entries are needed: the opposite of <see cref="HasStopped"/>.</returns>
    /// <exception cref="InvalidDataException">
    /// An entry is missing, corrupt or from another log, or the state lacks an execution. All earlier entries have been
    /// applied.
    /// </exception>
    /// <exception cref="ApplyHaltedException">
    /// The state machine threw. If the entry was the cause, the nodes' state machines threw too, unless they run a
    /// different version.
    /// </exception>
    internal async Task<bool> ApplyAsync(IReadOnlyList<StoredEntry> entries)
    {
        ArgumentNullException.ThrowIfNull(entries);
        if (_failure is not null)
        {
            throw new InvalidOperationException("The replay cannot continue after an earlier failure.", _failure);
        }

        try
        {
            int next = 0;
            while (!HasStopped && next < entries.Count)
            {
                next = Take(entries, next, out InvalidDataException? error);
                await ApplyAsync();
                if (error is not null)
                {
                    throw error;
                }
            }

            return !HasStopped;
        }
        catch (Exception failure)
        {
            _failure = failure;
            throw;
        }
    }

    /// <summary>Stops the replay and disposes the state machine.</summary>
    public async ValueTask DisposeAsync()
    {
        _applier.Stop();
        await _applier.Completion;
    }

    // Collects the next batch of entries to apply.
    private int Take(IReadOnlyList<StoredEntry> entries, int at, out InvalidDataException? error)
    {
        _work.Clear();
        error = null;
        EntryId last = Applied;
        for (int bytes = 0; at < entries.Count && bytes < MaxBatchBytes; at++)
        {
            StoredEntry entry = entries[at];
            if (entry.Id.Index < last.Index || entry.Id == last)
            {
                continue;
            }

            error = ValidateNext(last, entry);
            if (error is not null)
            {
                break;
            }

            HasStopped =
                entry.Id.Index > _options.Through || EntryText.TimeOf(entry.Kind, entry.Payload) > _options.Until;
            if (HasStopped)
            {
                break;
            }

            _work.Entries.Add(entry);
            bytes += entry.Payload.Length;
            last = entry.Id;
        }

        HasStopped |= last.Index == _options.Through;
        return at;
    }

    private static InvalidDataException? ValidateNext(EntryId last, in StoredEntry entry) =>
        entry.Id.Index > last.Index.Next
            ? new InvalidDataException($"Entry {last.Index.Next} is missing: {entry.Id} follows {last}.")
        : entry.Id.Index == last.Index || entry.Id.Term < last.Term
            ? new InvalidDataException($"Entry {entry.Id} does not belong to the same log as entry {last}.")
        : entry.IsHeaderOnly
            ? new InvalidDataException($"Entry {entry.Id} has no payload: a witness's log can't be replayed.")
        : entry.IsIntact ? null
        : new InvalidDataException($"Entry {entry.Id} is corrupt: checksum mismatch.");

    private async Task ApplyAsync()
    {
        if (_work.Entries.Count == 0)
        {
            return;
        }

        Reach(await _host.RequestAsync(() => _applier.Submit(_work)));
        if (_host.Missed != LogIndex.Zero)
        {
            throw SkippedEntryError(_host.Missed);
        }
    }

    private void Reach(StatePosition position) =>
        (Applied, Time) = (position.Applied, DateTimeOffset.UnixEpoch.AddTicks(position.LogTime));

    private static InvalidDataException SkippedEntryError(LogIndex entry) =>
        new(
            $"The state includes entry {entry}, which the log marks as skipped. Start from an older snapshot, and "
                + $"list the entry in {nameof(ReplayOptions)}.{nameof(ReplayOptions.Skipped)}."
        );
}
