namespace Graft.Pages;

/// <summary>
/// Reads all pages from disk in small steps, so that corruption is found before the page is needed. Thread-safe.
/// </summary>
internal sealed class Scrubber(VersionList versions)
{
    private const int ReadBytes = 256 << 10;

    private readonly Lock _gate = new();
    private int _file = int.MinValue;
    private uint _pagesDone;

    /// <summary>Makes the next step begin a new pass.</summary>
    internal void Restart()
    {
        lock (_gate)
        {
            (_file, _pagesDone) = (int.MinValue, 0);
        }
    }

    /// <summary>Verifies the next pages of the newest version, at least one.</summary>
    /// <returns>Whether the step completed a pass over all files.</returns>
    internal bool Step(long bytesMax)
    {
        lock (_gate)
        {
            using PagePin pin = versions.Pin(PinKind.Protected);
            byte[] buffer = new byte[Math.Clamp(bytesMax, PageArguments.PageSizeMax, ReadBytes)];
            long bytes = 0;
            foreach (int id in pin.Version.FileIds.Where(id => id >= _file))
            {
                FileVersion file = pin.Version.File(id);
                (_file, _pagesDone) = (id, id == _file ? _pagesDone : 0);
                while (_pagesDone < file.PageCount)
                {
                    if (bytes > 0 && bytes >= bytesMax)
                    {
                        return false;
                    }

                    long fitting = Math.Clamp(bytesMax - bytes, file.PageSize, buffer.Length) / file.PageSize;
                    int count = (int)Math.Min(fitting, file.PageCount - _pagesDone);
                    file.ReadMany(_pagesDone + 1, buffer.AsSpan(0, count * file.PageSize));
                    _pagesDone += (uint)count;
                    bytes += count * file.PageSize;
                }
            }

            (_file, _pagesDone) = (int.MinValue, 0);
            return true;
        }
    }
}
