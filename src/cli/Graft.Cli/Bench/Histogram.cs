using System.Globalization;
using System.Text;

namespace Graft.Cli;

/// <summary>
/// A latency histogram with buckets about two percent wide, from a microsecond to an hour. Thread-safe.
/// </summary>
internal sealed class Histogram
{
    private const int StepsPerDouble = 32;
    private const int Doubles = 32;
    private const int BarWidth = 30;

    private readonly long[] _counts = new long[StepsPerDouble * Doubles];
    private long _max;

    internal long Count => _counts.Sum();

    internal TimeSpan Max => TimeSpan.FromMicroseconds(Interlocked.Read(ref _max));

    internal void Add(TimeSpan took)
    {
        long micros = Math.Max(1, (long)took.TotalMicroseconds);
        Interlocked.Increment(ref _counts[Math.Min(_counts.Length - 1, (int)(Math.Log2(micros) * StepsPerDouble))]);
        for (long max = Interlocked.Read(ref _max); micros > max; )
        {
            long seen = Interlocked.CompareExchange(ref _max, micros, max);
            if (seen == max)
            {
                break;
            }

            max = seen;
        }
    }

    /// <summary>Returns the latency at a quantile.</summary>
    /// <param name="quantile">The quantile, such as 0.99 for the 99th percentile.</param>
    internal TimeSpan At(double quantile)
    {
        long rank = Math.Max(1, (long)Math.Ceiling(quantile * Count));
        long below = 0;
        for (int step = 0; step < _counts.Length; step++)
        {
            below += _counts[step];
            if (below >= rank)
            {
                TimeSpan end = EndOf(step);
                return end < Max ? end : Max;
            }
        }

        return Max;
    }

    /// <summary>Renders one bar for each power of two that holds at least 0.1% of the calls.</summary>
    internal string Draw()
    {
        var rows = new List<(TimeSpan End, double Part)>();
        long all = Count;
        for (int doubling = 0; doubling < Doubles && all > 0; doubling++)
        {
            double part = _counts.AsSpan(doubling * StepsPerDouble, StepsPerDouble).ToArray().Sum() / (double)all;
            if (part >= 0.001)
            {
                rows.Add((EndOf(((doubling + 1) * StepsPerDouble) - 1), part));
            }
        }

        var text = new StringBuilder();
        foreach ((TimeSpan end, double part) in rows)
        {
            int filled = (int)Math.Round(part / rows.Max(static row => row.Part) * BarWidth);
            string lead = text.Length == 0 ? "under" : "     ";
            text.Append(
                CultureInfo.InvariantCulture,
                $"  {lead} {Show(end), 8} |{new string('#', filled), -BarWidth}| {part * 100, 5:0.0}%\n"
            );
        }

        return text.ToString();
    }

    internal static string Show(TimeSpan length) =>
        length.TotalMilliseconds switch
        {
            < 10 => string.Create(CultureInfo.InvariantCulture, $"{length.TotalMilliseconds:0.0} ms"),
            < 1000 => string.Create(CultureInfo.InvariantCulture, $"{length.TotalMilliseconds:0} ms"),
            _ => string.Create(CultureInfo.InvariantCulture, $"{length.TotalSeconds:0.0} s"),
        };

    private static TimeSpan EndOf(int step) =>
        TimeSpan.FromMicroseconds(Math.Pow(2, (step + 1) / (double)StepsPerDouble));
}
