using System.Globalization;

namespace Graft.Cli;

/// <summary>
/// Shows the progress of a long transfer: a line redrawn in place on a terminal, otherwise a new line every five
/// seconds. Short transfers show nothing.
/// </summary>
internal sealed class TransferBar(Invocation run, string label, long? total, Func<long, string> show) : IDisposable
{
    private const int Width = 26;
    private static readonly TimeSpan InitialDelay = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan Redraw = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan Line = TimeSpan.FromSeconds(5);

    private readonly long _began = run.Terminal.Time.GetTimestamp();
    private TimeSpan _last;
    private bool _isDrawn;

    /// <summary>Creates a progress bar that counts bytes.</summary>
    internal static TransferBar OfBytes(Invocation run, string label, long? total) =>
        new(run, label, total, Words.Bytes);

    /// <param name="done">The total amount transferred so far.</param>
    internal void Report(long done)
    {
        TimeSpan elapsed = run.Terminal.Time.GetElapsedTime(_began);
        bool isScreen = run.Terminal.IsErrorTerminal;
        if (run.IsQuiet || run.IsJson || elapsed < InitialDelay || elapsed - _last < (isScreen ? Redraw : Line))
        {
            return;
        }

        _last = elapsed;
        string text = Text(label, done, total, elapsed, show);
        run.Terminal.Error.Write(isScreen ? $"\r\e[K{text}" : $"{text}\n");
        _isDrawn = isScreen;
    }

    /// <summary>Clears the progress line, so that the result can be printed.</summary>
    public void Dispose()
    {
        if (_isDrawn)
        {
            run.Terminal.Error.Write("\r\e[K");
            _isDrawn = false;
        }
    }

    internal static string Text(string label, long done, long? total, TimeSpan elapsed, Func<long, string> show)
    {
        string speed = $"{show((long)(done / Math.Max(0.001, elapsed.TotalSeconds)))}/s";
        if (total is not > 0)
        {
            return $"{label}  {show(done)}  {speed}";
        }

        double part = Math.Min(1, (double)done / total.Value);
        int filled = (int)(part * Width);
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{label}  [{new string('#', filled)}{new string('-', Width - filled)}] {part * 100, 3:0}%  "
                + $"{show(done)} of {show(total.Value)}  {speed}"
        );
    }
}
