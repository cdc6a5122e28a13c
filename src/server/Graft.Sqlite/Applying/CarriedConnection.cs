namespace Graft.Sqlite;

/// <summary>
/// The <see cref="ConnectionState"/> of the request or transaction that a writer session is running. Decides which
/// temporary objects the client gets back, and whether the rest can be discarded.
/// </summary>
internal sealed class CarriedConnection(WriterSession session)
{
    // The state that the client has sent, without its temporary objects; null if the request has no connection.
    private ConnectionState? _known;
    private TemporaryImage _before = TemporaryImage.Empty;
    private TemporaryImage? _after;

    /// <summary>Whether the request or transaction carries a state.</summary>
    internal bool IsPresent => _known is not null;

    /// <summary>The pragmas as of the last statement.</summary>
    internal PragmaFlags Pragmas { get; private set; }

    internal bool IsQueryOnly => Pragmas.HasFlag(PragmaFlags.QueryOnly);

    /// <summary>Whether the temporary objects are exempt from the rules for single requests.</summary>
    internal bool OwnsTemporary =>
        _known is not null && (_known.Future != ConnectionFuture.OneShot || _before.Objects.Count > 0);

    /// <summary>Whether the temporary objects may vanish unnoticed after the commit.</summary>
    internal bool MayLoseTemporary => !OwnsTemporary || _known!.MayEnd;

    /// <summary>Whether to track unused copies. A transaction may learn only at its commit that they matter.</summary>
    internal bool TracksCopies => _before.Objects.Count == 0 || MayLoseTemporary;

    private bool Continues => _known?.Future is ConnectionFuture.Continues or ConnectionFuture.NeedsTemporary;

    /// <summary>Called when a request or transaction begins or restarts.</summary>
    internal void Reset() => (_known, _before, _after, Pragmas) = (null, TemporaryImage.Empty, null, PragmaFlags.None);

    /// <summary>Adopts the state that a request or a transaction's first call carries.</summary>
    internal void Begin(ConnectionState state)
    {
        _known = state is { Temporary: null, Functions: null }
            ? state
            : state with
            {
                Temporary = null,
                Functions = null,
            };
        _before = state.Temporary ?? TemporaryImage.Empty;
    }

    /// <summary>Puts the counters and pragmas into effect, once the temporary objects are in place.</summary>
    internal unsafe void Show()
    {
        ConnectionState state = _known!;
        Pragmas = state.Pragmas;
        session.Connection.Library.SetLastInsertRowId(session.Connection.Handle, state.LastRowId);
        session.Hooks.ConnectionChanges = state.TotalChanges;
    }

    /// <summary>Adopts the part of the state that a client can change during a transaction.</summary>
    internal void Continue(ConnectionState state) =>
        (_known, Pragmas) = (
            _known! with
            {
                Pragmas = state.Pragmas,
                Future = state.Future,
                MayEnd = state.MayEnd,
            },
            state.Pragmas
        );

    /// <summary>Records that a statement has set a pragma.</summary>
    internal void Set(PragmaFlags pragma, bool isOn) =>
        Pragmas = isOn && IsPresent ? Pragmas | pragma : Pragmas & ~pragma;

    /// <summary>Whether statements with these traits may have changed objects that the client needs back.</summary>
    internal bool MustReturnTemporary(StatementTraits traits) =>
        Continues
        && session.Temporary.IsUsed
        && (traits & (StatementTraits.WritesTemporary | StatementTraits.ChangesSchema)) != 0;

    /// <summary>Captures the temporary objects for the response to a commit.</summary>
    /// <param name="traits">The traits of all statements that are being committed.</param>
    /// <returns>The reason to refuse the commit, or null.</returns>
    internal string? PrepareCommit(StatementTraits traits)
    {
        _after = null;
        bool overwrites = traits.HasFlag(StatementTraits.OverwritesMain);
        if (Continues && overwrites && session.Names.Discarded is [var earlier, ..])
        {
            return ConnectionErrors.OverwritesAfterDiscard(earlier);
        }

        if (!MustReturnTemporary(traits))
        {
            return null;
        }

        if (TemporaryCapture.Read(session.Connection, _before, out string? discarded) is not { } image)
        {
            return ConnectionErrors.DefinitionsTooLarge;
        }

        if (
            discarded is not null
            && (overwrites || _known!.Future == ConnectionFuture.NeedsTemporary || !KeepsRows(image))
        )
        {
            return ConnectionErrors.TooLarge(discarded);
        }

        _after = image.Bytes.Span.SequenceEqual(_before.Bytes.Span) ? null : image;
        return null;
    }

    /// <summary>Returns the state for a response; null if the request has no connection.</summary>
    /// <remarks>
    /// Must have no side effects: a replay reports nothing between its calls, and must reach the same commit result.
    /// </remarks>
    /// <param name="changes">The value of <c>changes()</c>.</param>
    /// <param name="isCommitted">Whether to include the objects from <see cref="PrepareCommit"/>.</param>
    internal ConnectionState? Report(int changes, bool isCommitted)
    {
        if (_known is not { } known)
        {
            return null;
        }

        var state = new ConnectionState
        {
            LastRowId = session.Hooks.State().LastRowId,
            Changes = Math.Max(0, changes),
            TotalChanges = Math.Clamp(session.Hooks.ConnectionChanges, 0, ConnectionState.TotalChangesMax),
            Pragmas = Pragmas,
            Future = known.Future,
            MayEnd = known.MayEnd,
        };
        return isCommitted && _after is not null ? state with { Temporary = _after }
            : state == known ? state with { IsUnchanged = true }
            : state;
    }

    // Rows from earlier commits may be the only copy of deleted data, and may have moved into a discarded table.
    private bool KeepsRows(TemporaryImage image) =>
        _before.Objects.All(old =>
            old.Rows.IsEmpty
            || old.IsSequence
            || image.Objects.Any(each => each.Name == old.Name && each.Rows.Span.StartsWith(old.Rows.Span))
        );
}
