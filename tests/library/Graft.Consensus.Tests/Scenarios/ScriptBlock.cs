namespace Graft.Consensus.Tests.Scenarios;

/// <summary>A group of commands and their expected output.</summary>
/// <param name="Head">The verbatim lines above the dashes, including comments and empty lines.</param>
/// <param name="FirstLine">The line number of the first of those lines.</param>
/// <param name="Output">The lines below the dashes.</param>
internal sealed record ScriptBlock(string[] Head, int FirstLine, string[] Output)
{
    /// <summary>The commands with their line numbers.</summary>
    internal IEnumerable<(string Text, int Line)> Commands =>
        Head.Select((text, offset) => (Text: text.Trim(), Line: FirstLine + offset))
            .Where(command => command.Text.Length > 0 && command.Text[0] != '#');
}
