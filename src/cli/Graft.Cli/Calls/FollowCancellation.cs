namespace Graft.Cli;

/// <summary>Ends a command that streams a node's output, on Ctrl+C or when --timeout expires.</summary>
internal sealed class FollowCancellation : IDisposable
{
    private readonly Invocation _run;
    private readonly CancellationToken _interrupted;
    private readonly CancellationTokenSource _over;
    private readonly CancellationTokenSource _either;

    /// <param name="run">The current invocation.</param>
    /// <param name="interrupted">Canceled on Ctrl+C.</param>
    internal FollowCancellation(Invocation run, CancellationToken interrupted)
    {
        (_run, _interrupted) = (run, interrupted);
        _over = new CancellationTokenSource(run.EndsAfter, run.Terminal.Time);
        _either = CancellationTokenSource.CreateLinkedTokenSource(_over.Token, interrupted);
    }

    /// <summary>Canceled on Ctrl+C or timeout.</summary>
    internal CancellationToken Token => _either.Token;

    /// <summary>Whether any node has responded.</summary>
    internal bool HasResponse { get; set; }

    /// <summary>Returns the exit code after <see cref="Token"/> is canceled.</summary>
    /// <exception cref="FailureException">The timeout expired before any node responded.</exception>
    internal int Code() =>
        _interrupted.IsCancellationRequested ? (int)FailureCode.Interrupted
        : HasResponse ? 0
        : throw new FailureException(
            new Failure(
                FailureCode.Unreachable,
                $"{_run.Seeds} did not respond within {Durations.Format(_run.EndsAfter)}"
            )
            {
                IsRetryable = true,
            }
        );

    public void Dispose()
    {
        _either.Dispose();
        _over.Dispose();
    }
}
