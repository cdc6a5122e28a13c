using Graft.Pages;

namespace Graft.Sqlite;

/// <summary>Creates the forks of one generation of the page store, for one engine. Thread-safe.</summary>
internal sealed class PageForkStore : IDisposable
{
    private const long WriteBytesMax = 1L << 30;

    private readonly ConnectionFactory _files;
    private readonly Func<IForkPin> _pin;
    private readonly PageScratch _scratch;
    private readonly ForkLifetime _lifetime = new();

    /// <summary>Creates the store without opening any file.</summary>
    /// <param name="files">Provides the engine and the file system, and is retained until disposal.</param>
    /// <param name="pin">Pins the newest version of the generation.</param>
    /// <param name="space">The disk's free space; null if it is not monitored.</param>
    internal PageForkStore(ConnectionFactory files, Func<IForkPin> pin, DiskSpace? space)
    {
        files.Retain(PageVfs.Path);
        (_files, _pin) = (files, pin);
        _scratch = new PageScratch(files, new TemporaryBudget(WriteBytesMax, space));
    }

    /// <summary>The budget for the pages of a named database's forks; otherwise null.</summary>
    internal SharedPageBudget? Shared { private get; init; }

    /// <summary>The number of forks, including idle and lost ones.</summary>
    internal int Count => _lifetime.Count;

    /// <summary>Closes the store, after which forks can no longer read.</summary>
    public void Dispose()
    {
        if (_lifetime.TryEnd())
        {
            _files.Release();
        }
    }

    /// <summary>Creates a fork of the last commit.</summary>
    /// <exception cref="SqliteException">The database is not open.</exception>
    internal PageFork Take()
    {
        ObjectDisposedException.ThrowIf(_lifetime.HasEnded, this);
        var fork = new PageFork(_files, _scratch, _lifetime) { Shared = Shared };
        try
        {
            fork.Begin(_pin());
            return fork;
        }
        catch
        {
            fork.Dispose();
            throw;
        }
    }

    /// <summary>Resets an idle fork to the last commit, so that its connection can be reused.</summary>
    /// <returns>False if the fork can't be reused or belongs to another generation. Dispose the fork then.</returns>
    internal bool TryRenew(PageFork fork)
    {
        if (!fork.CanRenew || fork.Lifetime != _lifetime)
        {
            return false;
        }

        fork.Begin(_pin());
        return true;
    }
}
