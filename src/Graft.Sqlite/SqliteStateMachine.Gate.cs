namespace Graft.Sqlite;

/// <summary><content>Checks commands before they are appended to the log.</content></summary>
public sealed partial class SqliteStateMachine : ICommandGate, ISetupGate
{
    /// <inheritdoc cref="SqlRules.AbortsFailedTransactions"/>
    internal bool AbortsFailedTransactions => EngineConfig.Current.Rules.AbortsFailedTransactions;

    bool ISetupGate.IsSetup(ReadOnlyMemory<byte> command) =>
        SqlCommandCodec.PeekKind(command) is SqlCommandKind.Agree or SqlCommandKind.Switch or SqlCommandKind.TimeZone;

    /// <inheritdoc/>
    ReadOnlyMemory<byte> ICommandGate.Admit(ReadOnlyMemory<byte> command)
    {
        ThrowIfTooCostly(command);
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

    /// <summary>Calls <see cref="TransactionPrecheck.MakeAtomic"/> if the active rule set needs that.</summary>
    internal byte[]? MakeTransactionAtomic(ReadOnlyMemory<byte> command, out bool isUnsafe)
    {
        isUnsafe = false;
        return AbortsFailedTransactions ? null : TransactionPrecheck.MakeAtomic(command, out isUnsafe);
    }

    /// <summary>Rejects a command that would stall every node and that the active rule set would accept.</summary>
    /// <exception cref="RejectedException">The command is too expensive.</exception>
    internal void ThrowIfTooCostly(ReadOnlyMemory<byte> command)
    {
        if (WhyTooCostly(command) is { } reason)
        {
            throw new RejectedException(RejectReason.Malformed, reason);
        }
    }

    /// <summary>
    /// Returns the reason for rejecting a command that the active rule set would accept; null if there is none.
    /// </summary>
    internal string? WhyTooCostly(ReadOnlyMemory<byte> command) =>
        (_replica as StatementReplica)?.WhyTooCostly(command);
}
