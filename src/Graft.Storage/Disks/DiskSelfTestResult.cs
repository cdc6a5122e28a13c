using System.ComponentModel;

namespace Graft.Storage;

/// <summary>The result of a <see cref="DiskSelfTest"/>.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class DiskSelfTestResult
{
    internal DiskSelfTestResult(string? failure) => Failure = failure;

    /// <summary>Whether the test found no reason to distrust the directory's durability.</summary>
    public bool Passed => Failure is null;

    /// <summary>A description of the failure for the operator, or null if the test passed.</summary>
    public string? Failure { get; }

    /// <inheritdoc/>
    public override string ToString() =>
        Failure
        ?? "The data directory passed the disk self-test: write, fsync, read-back and fsync error reporting all work.";
}
