using System.Text;

namespace Graft.Cli;

/// <summary>
/// A writer that sanitizes text for a terminal with <see cref="PlainText"/>. Each write must end on a character
/// boundary.
/// </summary>
internal sealed class PlainWriter : TextWriter
{
#pragma warning disable CA2213 // Owned by the command, which outlives this writer.
    private readonly TextWriter _terminal;
#pragma warning restore CA2213

    /// <param name="terminal">The underlying writer, which is left open.</param>
    internal PlainWriter(TextWriter terminal)
        : base(terminal.FormatProvider)
    {
        _terminal = terminal;
        CoreNewLine = terminal.NewLine.ToCharArray();
    }

    public override Encoding Encoding => _terminal.Encoding;

    public override void Write(char value) => _terminal.Write(PlainText.Of(value.ToString()));

    public override void Write(char[] buffer, int index, int count) =>
        _terminal.Write(PlainText.Of(new string(buffer, index, count)));

    public override void Write(ReadOnlySpan<char> buffer) => _terminal.Write(PlainText.Of(new string(buffer)));

    public override void Write(string? value) => _terminal.Write(PlainText.Of(value ?? ""));

    public override Task WriteAsync(string? value) => _terminal.WriteAsync(PlainText.Of(value ?? ""));

    public override void Flush() => _terminal.Flush();
}
