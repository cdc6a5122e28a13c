namespace Graft.Sqlite;

/// <summary>A request to create a database as a copy of another one.</summary>
/// <param name="Name">The name of the copy.</param>
/// <param name="Source">The name of the database to copy.</param>
internal sealed record CopyRequest(string Name, string Source)
{
    /// <summary>The copy's size limit; zero for none, and null for the source's.</summary>
    internal long? MaxBytes { get; init; }

    /// <summary>Lets a retry recognize its own copy. Empty if the caller doesn't retry.</summary>
    internal Guid Id { get; init; }

    /// <summary>The time for each step that needs a quorum; zero for the default.</summary>
    internal TimeSpan Timeout { get; init; }
}
