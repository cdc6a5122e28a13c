namespace Graft.Server;

/// <summary>A ring buffer of one metric's recent values.</summary>
/// <param name="Name">The machine-readable name.</param>
/// <param name="Unit">The unit, such as <c>s</c>, <c>bytes</c> or <c>1/s</c>.</param>
/// <param name="Title">The display name.</param>
/// <param name="Read">Returns the current value, or null if it is unknown.</param>
internal sealed record MetricSeries(string Name, string Unit, string Title, Func<double?> Read)
{
    private readonly float[] _values = new float[MetricHistory.Count];
    private int _next;
    private int _filled;

    internal MetricScope Scope { get; init; }

    /// <summary>The newest value.</summary>
    internal double? Last { get; private set; }

    internal void Sample()
    {
        Last = Read();
        _values[_next] = (float)(Last ?? double.NaN);
        _next = (_next + 1) % _values.Length;
        _filled = Math.Min(_filled + 1, _values.Length);
    }

    /// <summary>Returns all values, oldest first. Unknown values are null.</summary>
    internal IEnumerable<double?> Values()
    {
        for (int at = 0; at < _filled; at++)
        {
            float value = _values[(_next - _filled + at + _values.Length) % _values.Length];
            yield return float.IsNaN(value) ? null : Rounded(value);
        }
    }

    // Charts need no more precision, and rounding halves the response size.
    internal static double Rounded(double value) =>
        value == 0 ? 0 : Math.Round(value, Math.Clamp(3 - (int)Math.Floor(Math.Log10(Math.Abs(value))), 0, 15));
}

/// <summary>What a <see cref="MetricSeries"/> measures.</summary>
internal enum MetricScope
{
    Node,

    /// <summary>The default database.</summary>
    Default,

    /// <summary>The sum of all databases.</summary>
    AllDatabases,
}
