using Graft.Pages;

namespace Graft.Sqlite;

/// <summary>The version of the database on which an interactive transaction runs.</summary>
/// <param name="pin">The version. This object takes ownership of the pin.</param>
internal sealed class ForkPin(PagePin pin) : IForkPin
{
    private readonly FileVersion _file = StoredFile.Of(pin);
    private int _isDisposed;

    public IPageSource Pages => _file;

    public long Version => _file.ChangedAt;

    public bool IsCancelled => pin.IsCanceled;

    public void Dispose()
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) == 0)
        {
            pin.Dispose();
        }
    }
}
