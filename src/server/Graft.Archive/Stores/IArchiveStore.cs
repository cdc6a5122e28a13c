namespace Graft.Archive;

/// <summary>
/// The storage for an archive's objects. Names are ASCII, relative to the archive, and use '/' as the separator.
/// </summary>
/// <remarks>
/// Thread-safe. All failures are thrown as <see cref="ArchiveException"/>, with a message suitable for users.
/// </remarks>
internal interface IArchiveStore : IDisposable
{
    /// <summary>The location for display: the URL without any secrets.</summary>
    string Location { get; }

    /// <summary>Stores an object durably, unless one with this name already exists.</summary>
    /// <remarks>After a failure the object may or may not exist. The call can safely be retried.</remarks>
    /// <param name="name">The object's name.</param>
    /// <param name="content">
    /// The object's entire content. Must not be modified afterwards, even if the call fails.
    /// </param>
    /// <param name="cancellation">Cancels the operation.</param>
    Task<PutOutcome> PutAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancellation);

    /// <summary>Reads a range of an object.</summary>
    /// <returns>
    /// The bytes. Fewer than requested if the object ends first, and none if the offset is past the end.
    /// </returns>
    /// <exception cref="ArchiveException">
    /// The object doesn't exist (<see cref="ArchiveError.NotFound"/>), or the read failed.
    /// </exception>
    Task<ReadOnlyMemory<byte>> ReadAsync(string name, long offset, int count, CancellationToken cancellation);

    /// <summary>Lists one page of objects, in ordinal name order.</summary>
    /// <param name="prefix">The name prefix.</param>
    /// <param name="after">The last name of the previous page, or empty.</param>
    /// <param name="cancellation">Cancels the operation.</param>
    Task<ObjectPage> ListAsync(string prefix, string after, CancellationToken cancellation);

    /// <summary>Deletes an object. Succeeds if the object doesn't exist.</summary>
    Task DeleteAsync(string name, CancellationToken cancellation);

    /// <summary>Accepts an emptied location as the archive. Call only on an operator's request.</summary>
    Task ReinitializeAsync(CancellationToken cancellation) => Task.CompletedTask;
}
