namespace Graft.Sqlite;

/// <summary>
/// Applies the counters, pragmas and temporary objects that a request or call carries, and reports them in the response
/// (docs/internals/sqlite.md, D5).
/// </summary>
internal sealed class ConnectionTransfer(
    WriterSession session,
    EntryProgress progress,
    AttemptOutcome outcome,
    CarriedConnection client,
    ChangeCounter changes,
    EmulatedTransaction transaction,
    EntryPragmas pragmas,
    TemporaryRestorer restorer
)
{
    internal void Adopt(SqlItemReader items)
    {
        if (!session.CarriesConnections || !outcome.CanContinue())
        {
            return;
        }

        ConnectionState? state;
        try
        {
            state = ConnectionParameter.Read(items);
        }
        catch (SqlFormatException malformed)
        {
            // An exception would leave the changes of earlier calls in place.
            outcome.Refuse(ResultCode.Error, malformed.Message);
            return;
        }

        if (state?.Functions is not null && !session.Rules.HasClientFunctions)
        {
            outcome.Refuse(ResultCode.Error, ConnectionErrors.FunctionsNeedUpgrade);
            return;
        }

        if (state is not null && client.IsPresent)
        {
            client.Continue(state);
            pragmas.Apply(state.Pragmas);
        }
        else if (state is not null && progress.Ordinal == 0)
        {
            client.Begin(state);
            if (state.HasTemporary && !restorer.TryRestore(state.Temporary!))
            {
                return;
            }

            client.Show();
            changes.Count = (int)state.Changes;
            pragmas.Apply(state.Pragmas);
        }

        // A transaction's later calls have a state only if it has changed.
        if (state is not null)
        {
            session.Forbid(state.Functions);
        }

        pragmas.RestoreWritableSchema();
    }

    /// <summary>Appends the connection's state to the result, unless the entry is rejected.</summary>
    internal void Write(bool isCommitted) =>
        outcome.Answer.WriteConnection(outcome.Refusal is null ? Report(isCommitted) : null);

    /// <inheritdoc cref="CarriedConnection.Report" path="/summary"/>
    internal ConnectionState? Report(bool isCommitted)
    {
        client.Set(PragmaFlags.DeferForeignKeys, client.IsPresent && transaction.IsDeferring());
        return client.Report(changes.Count, isCommitted);
    }
}
