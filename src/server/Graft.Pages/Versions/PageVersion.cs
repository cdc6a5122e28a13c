using Graft.Consensus;

namespace Graft.Pages;

/// <summary>The immutable state of all files after one commit. Thread-safe. Read pages only while pinned.</summary>
/// <param name="state">The committed state.</param>
/// <param name="generations">The generation of each file in the state.</param>
/// <param name="reader">The store's reader.</param>
internal sealed class PageVersion(StoreState state, Generation[] generations, PageReader reader)
{
    // The layout of _pins: two counts and a flag, in one word so that closing is atomic with pinning.
    private const long CancelablePin = 1;
    private const long ProtectedPin = 1L << 31;
    private const long Closed = 1L << 62;

    private FileVersion?[]? _files;
    private long _pins;

    /// <summary>The number of commits since the store was created.</summary>
    internal long Number => state.Version;

    /// <summary>The last log entry that the version includes.</summary>
    internal LogIndex Applied => state.Applied;

    /// <summary>The opaque bytes that were committed with the version.</summary>
    internal ReadOnlyMemory<byte> Tag => state.Tag;

    /// <summary>The IDs of all files, in ascending order.</summary>
    internal IReadOnlyList<int> FileIds => Array.ConvertAll(state.Files, static file => file.Id);

    /// <summary>The total length of the files.</summary>
    internal long FileBytes => state.Files.Sum(static file => file.Bytes);

    /// <summary>Whether the pages are no longer readable. Permanent.</summary>
    internal bool IsClosed => Volatile.Read(ref _pins) >= Closed;

    /// <summary>Whether an open version has a pin that can't be canceled.</summary>
    internal bool IsProtected => Volatile.Read(ref _pins) >= ProtectedPin;

    internal bool Contains(int id) => IndexOf(id) >= 0;

    /// <summary>Returns a file. Allocates only the first time.</summary>
    /// <exception cref="KeyNotFoundException">The version has no such file.</exception>
    internal FileVersion File(int id)
    {
        int index = IndexOf(id);
        if (index < 0)
        {
            throw new KeyNotFoundException($"Version {Number} of the page store has no file {id}.");
        }

        // Racing threads create equivalent objects, so it doesn't matter whose is kept.
        FileVersion?[] files = _files ??= new FileVersion?[generations.Length];
        return files[index] ??= new FileVersion(this, state.Files[index], generations[index], reader);
    }

    /// <summary>Counts a pin, even if the version is closed.</summary>
    /// <returns>Whether the version is open.</returns>
    internal bool AddPin(PinKind kind) => Interlocked.Add(ref _pins, UnitOf(kind)) < Closed;

    internal void RemovePin(PinKind kind) => Interlocked.Add(ref _pins, -UnitOf(kind));

    /// <summary>Closes the version if it has no pins.</summary>
    internal bool TryClose() => Interlocked.CompareExchange(ref _pins, Closed, 0) == 0;

    /// <summary>Closes the version if all of its pins are cancelable.</summary>
    /// <param name="canceled">The number of pins that were canceled.</param>
    internal bool TryCancel(out long canceled)
    {
        do
        {
            canceled = Volatile.Read(ref _pins);
        } while (
            canceled < ProtectedPin && Interlocked.CompareExchange(ref _pins, canceled | Closed, canceled) != canceled
        );

        return canceled < ProtectedPin;
    }

    /// <summary>Confirms that the version was still open after all earlier reads of this thread.</summary>
    internal void ThrowIfClosed()
    {
        Volatile.ReadBarrier();
        if (IsClosed)
        {
            throw new PinCanceledException();
        }
    }

    private static long UnitOf(PinKind kind) => kind == PinKind.Protected ? ProtectedPin : CancelablePin;

    private int IndexOf(int id)
    {
        FileState[] files = state.Files;
        for (int index = 0; index < files.Length; index++)
        {
            if (files[index].Id == id)
            {
                return index;
            }
        }

        return -1;
    }
}
