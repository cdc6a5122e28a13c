namespace Graft.Coordination;

/// <summary>The state machine's response to a lock command.</summary>
/// <param name="Outcome">The outcome.</param>
/// <param name="Owner">The owner ID of an opened session.</param>
/// <param name="Fence">The fencing token of a granted request.</param>
/// <param name="Place">The slot of a granted request.</param>
/// <param name="Holder">
/// For a lock held by others, the name of the longest-standing holder. Null if there is none.
/// </param>
/// <param name="Since">When that holder acquired the lock, in ticks of log time.</param>
internal readonly record struct LockResponse(
    LockOutcome Outcome,
    ulong Owner = 0,
    long Fence = 0,
    int Place = 0,
    string? Holder = null,
    long Since = 0
)
{
    internal ReadOnlyMemory<byte> Encode()
    {
        FieldWriter to = new FieldWriter().Byte((byte)Outcome);
        if (Outcome == LockOutcome.Opened)
        {
            to.Number(Owner);
        }
        else if (Outcome == LockOutcome.Held)
        {
            to.Number(Fence).Number(Place);
        }
        else if (Holder is not null)
        {
            to.Text(Holder).Number(Since);
        }

        return to.Written;
    }

    /// <summary>Decodes a response, ignoring any trailing fields that this version doesn't know.</summary>
    internal static LockResponse Read(ReadOnlySpan<byte> response)
    {
        var from = new FieldReader(response);
        var outcome = (LockOutcome)from.Byte();
        return outcome switch
        {
            LockOutcome.Opened => new LockResponse(outcome, from.Unsigned()),
            LockOutcome.Held => new LockResponse(outcome, Fence: from.Number(), Place: (int)from.Number()),
            LockOutcome.Taken when !from.IsAtEnd => new LockResponse(
                outcome,
                Holder: from.Text(),
                Since: from.Number()
            ),
            _ => new LockResponse(outcome),
        };
    }
}
