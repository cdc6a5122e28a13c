namespace Graft.Storage;

/// <summary>The result of a <see cref="DiskSelfTest"/>.</summary>
internal sealed class DiskSelfTestResult
{
    private readonly bool _isComplete;

    internal DiskSelfTestResult(string? failure, bool isComplete = true) =>
        (Failure, _isComplete) = (failure, isComplete);

    /// <summary>Whether the test found no reason to distrust the directory's durability.</summary>
    public bool Passed => Failure is null;

    /// <summary>A description of the failure for the operator, or null if the test passed.</summary>
    public string? Failure { get; }

    /// <inheritdoc/>
    public override string ToString() =>
        Failure
        ?? (
            _isComplete
                ? "The data directory passed the disk self-test: write, fsync, read-back and fsync error reporting "
                    + "all work."
                : "The disk self-test did not complete, because the disk is full. Free some space and run it again."
        );
}
