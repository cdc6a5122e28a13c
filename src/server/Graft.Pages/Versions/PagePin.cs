namespace Graft.Pages;

/// <summary>Keeps one version readable. Dispose each pin exactly once, on any thread.</summary>
internal readonly struct PagePin(PageVersion version, PinKind kind) : IDisposable
{
    internal PageVersion Version { get; } = version;

    /// <summary>Whether reads throw <see cref="PinCanceledException"/>. The pin must still be disposed.</summary>
    internal bool IsCanceled => Version.IsClosed;

    /// <summary>Releases the pin. Does nothing for the default value.</summary>
    public void Dispose() => Version?.RemovePin(kind);

    /// <summary>Returns a second pin of the same version and kind.</summary>
    internal PagePin Share()
    {
        Version.AddPin(kind);
        return this;
    }
}
