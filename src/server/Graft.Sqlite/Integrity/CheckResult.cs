namespace Graft.Sqlite;

/// <summary>The result of an <see cref="IntegrityCheck"/>.</summary>
/// <param name="Faults">The problems that were found.</param>
/// <param name="WhyIncomplete">
/// Set if SQLite reached its limit of faults before it found a problem. The database may then still be corrupt.
/// </param>
internal sealed record CheckResult(List<string> Faults, string? WhyIncomplete = null)
{
    /// <summary>The first problem; null if none was found.</summary>
    internal string? Fault => Faults.FirstOrDefault();

    /// <summary>The tables whose check failed with an SQL error, such as an unknown function.</summary>
    internal IReadOnlyList<(string Table, string Error)> Skipped { get; init; } = [];
}
