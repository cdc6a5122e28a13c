namespace Graft.Sqlite;

/// <summary>
/// The outcome of a call, or of preparing the commit. It is a copy, because other work may use the connection next.
/// </summary>
internal sealed record TransactionStep
{
    /// <summary>The result of a call.</summary>
    internal ReadOnlyMemory<byte> Result { get; init; }

    /// <summary>The call's first failed statement, which a streamed <see cref="Result"/> may not contain.</summary>
    internal SqlFailure? CallFailure { get; init; }

    /// <summary>The commit command, or the <see cref="TransactionRun.LocalResult"/>.</summary>
    internal byte[]? Command { get; init; }

    /// <summary>The error that prevents the commit.</summary>
    internal SqlFailure? Failure { get; init; }

    /// <summary>The call that a replay must repeat, if any.</summary>
    internal TransactionCall? Recorded { get; init; }

    /// <inheritdoc cref="TransactionRun.Inserted"/>
    internal IdRun[] Inserted { get; init; } = [];

    /// <inheritdoc cref="TransactionRun.IsOpen"/>
    internal bool IsOpen { get; init; } = true;

    /// <inheritdoc cref="TransactionRun.HasWritten"/>
    internal bool HasWritten { get; init; }

    /// <inheritdoc cref="TransactionRun.NeedsCommit"/>
    internal bool NeedsCommit { get; init; }

    /// <inheritdoc cref="TransactionRun.IsCheap"/>
    internal bool IsCheap { get; init; }

    /// <inheritdoc cref="TransactionRun.CommandBytes"/>
    internal long CommandBytes { get; init; }

    /// <inheritdoc cref="TransactionRun.StepsTaken"/>
    internal long StepsTaken { get; init; }

    /// <inheritdoc cref="TransactionRun.HasOpenForeignKeys"/>
    internal bool HasOpenForeignKeys { get; init; }

    /// <summary>Runs a call, or prepares the commit if the call is null.</summary>
    internal static TransactionStep Run(TransactionRun run, byte[]? call, ResultChunks? chunks, CallTime now)
    {
        int before = run.Calls.Count;
        ReadOnlyMemory<byte> result = call is null ? default : run.Call(call, chunks, now);
        SqlFailure? failure = call is null ? run.WhyNotCommit() : null;
        return new TransactionStep
        {
            Result = result,
            CallFailure = call is null ? null : run.CallFailure,
            Failure = failure,
            Recorded = run.Calls.Count > before ? run.Calls[^1] : null,
            Inserted = [.. run.Inserted],
            IsOpen = run.IsOpen,
            HasWritten = run.HasWritten,
            NeedsCommit = run.IsOpen && run.NeedsCommit,
            IsCheap = run.IsCheap,
            CommandBytes = run.CommandBytes,
            StepsTaken = run.StepsTaken,
            HasOpenForeignKeys = run.HasOpenForeignKeys,
            Command =
                call is not null || failure is not null ? null
                : run.HasWritten ? run.Command()
                : run.LocalResult(),
        };
    }
}
