namespace Graft.Sqlite;

/// <summary><content>Checks commands before they are appended to the log.</content></summary>
public sealed partial class SqliteStateMachine : ICommandGate, ISetupGate
{
    /// <summary>The action that <see cref="Conversion"/> refuses for a write with a connection state.</summary>
    internal const string WriteOnConnection =
        "write through a SQL connection (graft command and POST /db/execute still work)";

    private DatabaseConverter? _converter;

    /// <summary>Refuses what an old database can't do before its conversion.</summary>
    internal ConversionGate Conversion => _services.Conversion;

    /// <inheritdoc cref="SqlRules.AbortsFailedTransactions"/>
    internal bool AbortsFailedTransactions => EngineConfig.Current.Rules.AbortsFailedTransactions;

    bool ISetupGate.IsSetup(ReadOnlyMemory<byte> command) =>
        SqlCommandCodec.PeekKind(command) is SqlCommandKind.Agree or SqlCommandKind.Switch or SqlCommandKind.TimeZone;

    /// <inheritdoc/>
    ReadOnlyMemory<byte> ICommandGate.Admit(ReadOnlyMemory<byte> command)
    {
        if (Conversion.IsPending && FindGatedAction(command) is { } action)
        {
            Conversion.ThrowIfPending(action);
        }

        Named.Admit(command);

        // Commands from other nodes and native clients have passed no check of this node's heap yet. The command, its
        // effects and its log entry each hold a copy.
        HeapLimit? heap = command.Length > HeapLimit.SmallBytesMax ? HeapLimit.OfProcess : null;
        heap?.Admit(2L * command.Length, heldBytes: command.Length, RequestStage.Starting).Dispose();

        // An unsafe command isn't rejected here, because it may be the retry of one that an older leader has applied.
        ReadOnlyMemory<byte> admitted = MakeTransactionAtomic(command, out _) is { } atomic ? atomic : command;
        return RemoveItemsWithSurplus(admitted) is { } rewritten ? rewritten : admitted;
    }

    /// <summary>Calls <see cref="SurplusPrecheck.RewriteCommand"/> if the active rule set may need that.</summary>
    /// <remarks>Call after <see cref="MakeTransactionAtomic"/>, which must see every <c>BEGIN</c>.</remarks>
    internal byte[]? RemoveItemsWithSurplus(ReadOnlyMemory<byte> command) =>
        HasAgreed && EngineConfig.Current.Rules.ChecksValuesFirst ? null : SurplusPrecheck.RewriteCommand(command);

    /// <summary>Starts the rounds that convert an old database, unless that has been done.</summary>
    /// <param name="group">The group that this state machine serves.</param>
    internal DatabaseConverter StartConversion(GraftGroup group)
    {
        var converter = new DatabaseConverter(group, this);
        if (Interlocked.CompareExchange(ref _converter, converter, null) is { } started)
        {
            return started;
        }

        if (_services.Options.Replication == ReplicationMode.Statements)
        {
            _services.Alarm?.Invoke(ReplicationModeNames.Ignored("SqliteOptions.Replication"));
        }

        // Only tests emulate a release that predates the conversion.
        PeriodicWork rounds = _services.Upkeep.Conversion;
        rounds.Attach(async () =>
        {
            CallerContext.Leave();
            rounds.SetOn(await converter.RunRoundAsync());
        });
        rounds.SetOn(EngineConfig.CanConvert);
        return converter;
    }

    private string? FindGatedAction(ReadOnlyMemory<byte> command)
    {
        try
        {
            switch (SqlCommandCodec.ReadOwnKind(command, out ReadOnlyMemory<byte> body))
            {
                case SqlCommandKind.Statements when Conversion.BlocksConnections:
                    SqlCommandCodec.ReadHead(body, out SqlItemReader items);
                    return ConnectionParameter.Read(items) is null ? null : WriteOnConnection;
                case SqlCommandKind.Transaction when Conversion.BlocksConnections:
                    return "commit a transaction";
                case SqlCommandKind.Setting or SqlCommandKind.ChangeRetention:
                    return "change this setting";
                case SqlCommandKind.Webhooks:
                    return "change a webhook";
                default:
                    return null;
            }
        }
        catch (SqlFormatException)
        {
            // A malformed command is rejected when it is applied.
            return null;
        }
    }

    /// <summary>Calls <see cref="TransactionPrecheck.MakeAtomic"/> if the active rule set needs that.</summary>
    internal byte[]? MakeTransactionAtomic(ReadOnlyMemory<byte> command, out bool isUnsafe)
    {
        isUnsafe = false;
        return AbortsFailedTransactions ? null : TransactionPrecheck.MakeAtomic(command, out isUnsafe);
    }
}
