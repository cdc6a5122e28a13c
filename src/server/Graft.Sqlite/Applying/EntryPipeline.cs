namespace Graft.Sqlite;

/// <summary>
/// Creates the objects that run SQL on a writer session, and resets them for each entry. Each object uses only those
/// that are created before it. Only <see cref="EntryExecutor"/> and <see cref="CallExecutor"/> see all of them.
/// </summary>
internal sealed class EntryPipeline : IDisposable
{
    private readonly WriterSession _session;
    private readonly ChangeCounter _changes;

    internal EntryPipeline(WriterSession session, bool isForked)
    {
        _session = session;
        var modes = new StatementModes(session);
        _changes = new(session);
        Binder = new(session.Errors, session.CarriesConnections);
        Client = new(session);
        ForeignKeys = new(session);
        Limits = new(session, Binder);
        Progress = new(session.Hooks.Authorizer, ForeignKeys, isForked);
        Outcome = new(session, Progress);
        Budget = new(session, Progress, Outcome);
        Schema = new(session, Progress, Outcome, Budget);
        TableRows = new(session, Progress, Outcome, Budget);
        Stepper = new(session, Progress, Outcome, Budget, Limits, _changes);
        Temporary = new(session, Progress, Outcome, Client, Schema);
        var scanner = new ForeignKeyScanner(session, Outcome, Budget, ForeignKeys);
        KeyCheck = new(session, Progress, Outcome, Schema, ForeignKeys, scanner);
        Transaction = new(session, Progress, Outcome, Schema, KeyCheck, TableRows, _changes);
        Pragmas = new(session, Progress, Outcome, Client, modes, ForeignKeys, KeyCheck, TableRows, Transaction);
        Failures = new(session, Progress, Outcome, Schema, Transaction);
        var compiler = new StatementCompiler(session, Progress, Outcome, Budget, ForeignKeys, modes, Temporary);
        var alterer = new ColumnAlterer(
            session,
            Progress,
            Outcome,
            Budget,
            Client,
            Schema,
            ForeignKeys,
            scanner,
            Stepper
        );
        var statements = new StatementRunner(
            session,
            Progress,
            Outcome,
            Budget,
            Binder,
            Client,
            _changes,
            Schema,
            ForeignKeys,
            Transaction,
            Pragmas,
            Temporary,
            Stepper,
            Failures
        );
        Scripts = new(
            session,
            Progress,
            Outcome,
            Binder,
            Client,
            _changes,
            Schema,
            ForeignKeys,
            TableRows,
            Transaction,
            alterer,
            compiler,
            statements
        );
        var restorer = new TemporaryRestorer(session, Progress, Outcome, Budget, Binder, Limits, Schema, Scripts);
        Connection = new(session, Progress, Outcome, Client, _changes, Transaction, Pragmas, restorer);
        Shallow = new(session, Client, Schema, Transaction);
    }

    internal ParameterBinder Binder { get; }

    internal CarriedConnection Client { get; }

    internal ForeignKeySwitch ForeignKeys { get; }

    internal ValueLimits Limits { get; }

    internal EntryProgress Progress { get; }

    internal AttemptOutcome Outcome { get; }

    internal EntryBudget Budget { get; }

    internal SchemaTracker Schema { get; }

    internal VirtualTableRows TableRows { get; }

    internal StatementStepper Stepper { get; }

    internal TemporaryGuard Temporary { get; }

    internal ForeignKeyCheck KeyCheck { get; }

    internal EmulatedTransaction Transaction { get; }

    internal EntryPragmas Pragmas { get; }

    internal StatementFailures Failures { get; }

    internal ScriptRunner Scripts { get; }

    internal ConnectionTransfer Connection { get; }

    internal ShallowCommands Shallow { get; }

    public void Dispose() => Outcome.Dispose();

    /// <summary>Begins an attempt at the entry whose settings are in <see cref="EntryProgress.Head"/>.</summary>
    /// <param name="at">The timestamp and seed.</param>
    /// <param name="skipped">Statements that rolled back the transaction in earlier attempts.</param>
    /// <param name="isReplay">Whether the entry commits an interactive transaction.</param>
    /// <param name="transaction">The settings of an interactive transaction.</param>
    internal void Begin(
        in AppliedAt at,
        IReadOnlyList<SkippedStatement> skipped,
        bool isReplay = false,
        TransactionHead? transaction = null
    )
    {
        _session.Clock.BeginEntry(at.Time, isInteractive: transaction is not null);
        Pragmas.Reset();
        ForeignKeys.Begin();
        _session.DeferredKeys.Restart();
        _session.Temporary.Begin();
        Client.Reset();
        _session.Forbid(null);
        _session.Entry.Begin();
        _session.ResetChanges();
        _session.Hooks.BeginEntry(at.Seed);
        _session.Functions.Uuids?.BeginEntry(transaction?.Uuids);
        Outcome.Begin();
        Progress.Begin(skipped);
        Stepper.Begin();
        Budget.Begin(isReplay);
        (_changes.Count, Transaction.MayDefer, Schema.IsStale) = (0, false, false);
    }

    /// <summary>Keeps the entry's changes in the batch's transaction.</summary>
    internal void Keep()
    {
        // Flush virtual table indexes now, so that a failure is an error of this entry rather than of the batch.
        if (Progress.AllTraits.HasFlag(StatementTraits.TouchesVirtual))
        {
            _session.Single.WriteIndexes();
        }

        _session.Entry.Release();
        _session.Clock.Keep();
    }
}
