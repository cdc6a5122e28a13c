namespace Graft.Archive;

/// <summary>Distinguishes an unreadable object from a storage outage, by reading other objects.</summary>
/// <remarks>
/// A bad sector or a lost chunk causes the same errors as an outage. But waiting doesn't help, so a
/// restore must use other objects and the leader must repair the archive.
/// </remarks>
/// <param name="inner">The store, which is disposed with this one.</param>
internal sealed class DiagnosingStore(IArchiveStore inner) : IArchiveStore
{
    private const int Attempts = 3;
    private const int ControlsPerPage = 2;
    private const int ControlsMax = 4;

    // Recently listed objects. Concurrent listings may overwrite each other's names.
    private volatile string[] _controls = [];

    public string Location => inner.Location;

    public Task<PutOutcome> PutAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancellation) =>
        inner.PutAsync(name, content, cancellation);

    public async Task<ReadOnlyMemory<byte>> ReadAsync(
        string name,
        long offset,
        int count,
        CancellationToken cancellation
    )
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                return await inner.ReadAsync(name, offset, count, cancellation);
            }
            catch (ArchiveException exception)
                when (exception.Error is not (ArchiveError.NotFound or ArchiveError.Unreadable))
            {
                if (!await CanReadOtherAsync(name, cancellation))
                {
                    throw;
                }

                if (attempt == Attempts)
                {
                    throw new ArchiveException(
                        ArchiveError.Unreadable,
                        $"{name} can't be read, although other objects can. {exception.Message}",
                        exception
                    )
                    {
                        Object = name,
                    };
                }
            }
        }
    }

    public async Task<ObjectPage> ListAsync(string prefix, string after, CancellationToken cancellation)
    {
        ObjectPage page = await inner.ListAsync(prefix, after, cancellation);
        _controls =
        [
            .. page
                .Objects.TakeLast(ControlsPerPage)
                .Select(static each => each.Name)
                .Union(_controls, StringComparer.Ordinal)
                .Take(ControlsMax),
        ];
        return page;
    }

    public Task DeleteAsync(string name, CancellationToken cancellation) => inner.DeleteAsync(name, cancellation);

    public Task ReinitializeAsync(CancellationToken cancellation) => inner.ReinitializeAsync(cancellation);

    public void Dispose() => inner.Dispose();

    private async Task<bool> CanReadOtherAsync(string name, CancellationToken cancellation)
    {
        foreach (string other in _controls.Where(each => each != name))
        {
            try
            {
                await inner.ReadAsync(other, 0, 1, cancellation);
                return true;
            }
            catch (ArchiveException exception)
            {
                // Don't wait for one timeout after another.
                if (exception.Error == ArchiveError.Slow)
                {
                    return false;
                }
            }
        }

        return false;
    }
}
