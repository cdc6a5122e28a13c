namespace Graft.Cli;

/// <summary>The steps of <see cref="RestoreProcedure"/> that depend on the kind of target.</summary>
internal interface IRestoreSteps
{
    /// <summary>Reads and checks the source, and inspects the target. Precedes all other steps.</summary>
    /// <param name="connection">The connection to the target.</param>
    /// <param name="scratch">Holds the data to upload until the restore has ended.</param>
    /// <param name="cancellation">Canceled on Ctrl+C.</param>
    Task<RestoreScope> ReadAsync(Connection connection, ScratchDirectory scratch, CancellationToken cancellation);

    /// <summary>Returns the lines of the plan that describe the data.</summary>
    string DescribePlan(string? safetyCopy);

    /// <summary>Downloads the data that the restore will replace, and returns a summary of it.</summary>
    Task<string> SaveAsync(Connection connection, string path, CancellationToken cancellation);

    /// <summary>Replaces the data and the metadata, and returns the log index of the change.</summary>
    Task<ulong> LoadAsync(Connection connection, CancellationToken cancellation);

    /// <summary>Returns the first line of the result.</summary>
    string DescribeResult(ulong index);

    /// <summary>Returns the arguments of the restore that brings back a safety copy.</summary>
    string DescribeUndo(string safetyCopy);

    /// <summary>Returns the JSON of a plan, which has a disk space check, or of a result, which has an index.</summary>
    string ToJson(string? safetyCopy, RestoreSpace? space, ulong? index);
}
