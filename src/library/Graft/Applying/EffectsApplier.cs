using Graft.Consensus;

namespace Graft;

/// <summary>
/// Decides the fate of the entries of effects replication, and passes the surviving effects to the state machine
/// (docs/internals/effects.md, "Apply rules"). The <see cref="Applier"/> orders the calls and commits.
/// </summary>
/// <remarks>Every decision depends only on the log, so all nodes and all replays decide alike.</remarks>
/// <param name="machine">The state machine, or null if the state machine can't apply effects.</param>
/// <param name="state">The system state.</param>
/// <param name="rows">The rows that store the system state, or null if the state is in memory.</param>
internal sealed class EffectsApplier(IExecutingStateMachine? machine, SystemState state, StateRows? rows)
{
    internal IExecutingStateMachine? Machine => machine;

    internal PartStaging Parts { get; } = new(machine);

    /// <summary>The entry that is being passed to the state machine, or zero if there is none.</summary>
    internal LogIndex InProgress { get; private set; }

    /// <summary>
    /// Whether the state has missed an execution (E1). Nothing is applied until another node's state is restored.
    /// </summary>
    internal bool HasMissed { get; set; }

    private ExecutionChain Chain => state.Executions;

    /// <summary>Returns whether a part opens a new staging.</summary>
    internal bool CanBeginWith(in EffectsPart part) => part.Number == 0 && part.Base == Chain.Last;

    /// <summary>Stages a part. Parts don't change the system state.</summary>
    internal async ValueTask StageAsync(EntryId entry, EffectsPart part)
    {
        InProgress = entry.Index;
        await Parts.AddAsync(entry.Term, part);
        InProgress = LogIndex.Zero;
    }

    /// <summary>Applies the final entry of an execution, by rules E2 to E4.</summary>
    /// <param name="entry">The entry.</param>
    /// <param name="envelope">The entry's envelope.</param>
    /// <param name="header">The header at the start of <paramref name="body"/>.</param>
    /// <param name="body">The bytes after the envelope.</param>
    /// <returns>The outcome, and whether the state machine must commit before the next entry.</returns>
    internal async ValueTask<(EntryOutcome Outcome, bool MustCommit)> ApplyAsync(
        EntryId entry,
        EntryEnvelope envelope,
        EffectsHeader header,
        ReadOnlyMemory<byte> body
    )
    {
        if (!Parts.Holds(header.Id))
        {
            await Parts.DiscardAsync();
        }

        AppliedAt at = state.Advance(entry.Index, envelope.WallTicks, envelope.Seed);
        if (Judge(entry, envelope, header) is { } refused)
        {
            await Parts.DiscardAsync();
            return (refused, false);
        }

        ReadOnlyMemory<byte> output = header.Overflows ? Parts.Overflow : body[EffectsHeader.Size..];
        ReadOnlyMemory<byte> effects = output[..header.EffectsLength];
        ReadOnlyMemory<byte> result = output.Slice(header.EffectsLength, header.ResultLength);
        InProgress = entry.Index;
        bool mustCommit = await machine!.ApplyEffectsAsync(
            new AppliedEffects(header.Id, at, effects, result, body[header.CommandOffset..])
        );
        InProgress = LogIndex.Zero;
        Parts.Close();
        Chain.Last = header.Id;

        // Copy the result, because the entry's memory is reused.
        ReadOnlyMemory<byte> answer = header.IsResultWhole ? result.ToArray() : default;
        if (envelope.Session != 0)
        {
            state.Sessions.Record(envelope.Session, envelope.Sequence, answer, isTooLarge: !header.IsResultWhole);
        }

        return (
            new EntryOutcome(entry, RejectReason.None, entry.Index, answer) { Fate = EffectsFate.Applied },
            mustCommit
        );
    }

    // Returns the outcome of an entry whose effects must not be applied; otherwise null.
    private EntryOutcome? Judge(EntryId entry, in EntryEnvelope envelope, in EffectsHeader header)
    {
        if (header.Base != Chain.Last)
        {
            Chain.NoteWrongBase(header.Id, header.Base);
            return MarkVoid(entry);
        }

        if (!Parts.IsCompleteFor(header))
        {
            return MarkVoid(entry);
        }

        if (envelope.Session == 0)
        {
            return null;
        }

        SessionVerdict verdict = state.Sessions.Check(
            entry.Index,
            envelope,
            out SessionAnswer earlier,
            header.RequestDigest
        );
        return verdict == SessionVerdict.Apply
            ? null
            : SessionOutcome.Of(entry, verdict, earlier) with
            {
                Fate = EffectsFate.Dropped,
            };
    }

    /// <summary>Records a write's entry as void.</summary>
    internal EntryOutcome MarkVoid(EntryId entry)
    {
        rows?.MarkChanged(new StateKey(StateRowKind.Void, entry.Index.Value));
        if (Chain.Voids.Add(entry.Index) is { } evicted)
        {
            rows?.MarkChanged(new StateKey(StateRowKind.Void, evicted.Value));
        }

        return EntryOutcome.Void(entry);
    }
}
