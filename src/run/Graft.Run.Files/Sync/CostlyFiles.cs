namespace Graft.Run.Files;

/// <summary>Finds the files of which rounds keep comparing far more than has changed. Thread-safe.</summary>
/// <param name="time">The clock.</param>
/// <param name="costlyBytesMin">The size from which a comparison can be costly.</param>
internal sealed class CostlyFiles(TimeProvider time, long costlyBytesMin)
{
    // A comparison is costly if it reads this many times as much as has changed.
    private const int CostlyRatio = 16;

    // A costly comparison outweighs several cheap ones, because rounds also run between two syncs. A file is reported
    // after 16 costly comparisons in a row, which is more than it takes to notice that a mapping is gone.
    private const int CostlyScore = 4;
    private const int ReportedScore = 16 * CostlyScore;
    private const int ScoreMax = 24 * CostlyScore;
    private const int FilesMax = 1000;

    // Comparisons that are further apart don't add up.
    private static readonly TimeSpan GapMax = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan ReportLifetime = TimeSpan.FromMinutes(10);

    private readonly Lock _gate = new();
    private readonly Dictionary<TreePath, (CostlyFile File, int Score, long At)> _files = [];

    /// <summary>Records a comparison.</summary>
    /// <param name="path">The file.</param>
    /// <param name="comparedBytes">The number of bytes that were compared.</param>
    /// <param name="changedBytes">The number of bytes that differed.</param>
    /// <param name="cause">Why more than the written ranges was compared, or null if it wasn't.</param>
    internal void Add(TreePath path, long comparedBytes, long changedBytes, string? cause)
    {
        lock (_gate)
        {
            bool isKnown = _files.Remove(path, out (CostlyFile File, int Score, long At) old);
            if (cause is not null && comparedBytes >= Math.Max(costlyBytesMin, changedBytes * CostlyRatio))
            {
                if (_files.Count >= FilesMax)
                {
                    _files.Remove(_files.MinBy(static each => each.Value.At).Key);
                }

                int score = CostlyScore + (isKnown && time.GetElapsedTime(old.At) <= GapMax ? old.Score : 0);
                _files[path] = (new(path, comparedBytes, cause), Math.Min(score, ScoreMax), time.GetTimestamp());
            }
            else if (old.Score > 1)
            {
                _files[path] = old with { Score = old.Score - 1 };
            }
        }
    }

    /// <summary>Lists the files that have recently been costly, the largest first.</summary>
    internal CostlyFile[] List()
    {
        lock (_gate)
        {
            return
            [
                .. from each in _files.Values
                where each.Score >= ReportedScore && time.GetElapsedTime(each.At) < ReportLifetime
                orderby each.File.ComparedBytes descending
                select each.File,
            ];
        }
    }
}

/// <summary>A file, the size of its last costly comparison, and the reason with its remedy.</summary>
internal readonly record struct CostlyFile(TreePath Path, long ComparedBytes, string Cause);
