using System.Security.Cryptography;
using Graft.Consensus;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Makes the small writes before and after the script of an undo. Disposal drops an unused guard.</summary>
/// <param name="run">The current invocation.</param>
/// <param name="http">The connection to a node.</param>
/// <param name="entry">The write to undo.</param>
internal sealed class UndoBookkeeping(Invocation run, NodeHttp http, LogIndex entry) : IAsyncDisposable
{
    internal UndoGuard Guard { get; } = new(entry.Value, BitConverter.ToInt64(RandomNumberGenerator.GetBytes(8)));

    /// <summary>Whether the database may contain the guard.</summary>
    internal bool MayHaveGuard { get; set; }

    /// <returns>The log index of the write, or 0 if the node reports none.</returns>
    /// <exception cref="FailureException">The guard may not exist.</exception>
    internal async Task<ulong> CreateGuardAsync(CancellationToken cancellation)
    {
        MayHaveGuard = true;
        try
        {
            return await DatabaseUpload.ExecuteAsync(http, Guard.Create, "the start of the undo", cancellation);
        }
        catch (FailureException exception) when (exception.Failure.Outcome == Outcome.Unknown)
        {
            // The reported outcome is that of the undo.
            throw new FailureException(exception.Failure with { Outcome = Outcome.NotApplied });
        }
    }

    /// <summary>Records that the run has passed its check. After a failure, the next run repeats the check.</summary>
    internal async Task MarkCheckedAsync(UndoPlan plan)
    {
        if (await TryExecuteAsync(plan.MarkChecked) is { } error)
        {
            run.Inform($"failed to record that the undo was checked: {error}");
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (MayHaveGuard)
        {
            // A remaining guard is harmless, and the next undo of the write replaces it.
            await TryExecuteAsync(Guard.Consume);
        }
    }

    // Also runs after Ctrl+C. Returns the error, or null.
    private async Task<string?> TryExecuteAsync(string sql)
    {
        using var limit = new CancellationTokenSource(run.Timeout);
        try
        {
            await DatabaseUpload.ExecuteAsync(http, sql, "the write", limit.Token);
            return null;
        }
        catch (Exception exception) when (exception is FailureException or OperationCanceledException)
        {
            return exception.Message;
        }
    }
}
