using System.Globalization;
using System.Runtime.CompilerServices;

namespace Graft.Simulation.Storage;

/// <summary>
/// An assertion message that is only formatted if the assertion fails. Eager formatting would dominate a seed's run
/// time.
/// </summary>
[InterpolatedStringHandler]
internal ref struct LazyAssertionMessage
{
    private DefaultInterpolatedStringHandler _text;

    public LazyAssertionMessage(int literalLength, int formattedCount, bool holds, out bool isNeeded)
    {
        isNeeded = !holds;
        _text = holds
            ? default
            : new DefaultInterpolatedStringHandler(literalLength, formattedCount, CultureInfo.InvariantCulture);
    }

    public void AppendLiteral(string value) => _text.AppendLiteral(value);

    public void AppendFormatted<T>(T value) => _text.AppendFormatted(value);

    public void AppendFormatted<T>(T value, string? format) => _text.AppendFormatted(value, format);

    internal string Text() => _text.ToStringAndClear();
}
