using System.Globalization;
using System.Text.Json.Nodes;

namespace Graft.Cli.Tests;

/// <summary>A statement of a generated script.</summary>
/// <param name="Sql">The text, with a question mark for each value and no others.</param>
/// <param name="Values">Each is null, a <see cref="long"/>, a <see cref="double"/>, a string or a byte array.</param>
internal sealed record ScriptStatement(string Sql, params object?[] Values)
{
    /// <summary>The statement with its values as literals.</summary>
    internal string Text =>
        string.Concat(Sql.Split('?').Select((part, at) => at == 0 ? part : LiteralOf(Values[at - 1]) + part));

    internal static string TextOf(IEnumerable<ScriptStatement> script) =>
        string.Concat(script.Select(static statement => $"{statement.Text};\n"));

    /// <summary>Returns the SQL followed by the values, with each blob as an array of numbers.</summary>
    internal JsonArray ToJson() => [JsonValue.Create(Sql), .. Values.Select(JsonOf)];

    private static JsonNode? JsonOf(object? value) =>
        value switch
        {
            string text => JsonValue.Create(text),
            byte[] blob => new JsonArray([.. blob.Select(static each => JsonValue.Create(each))]),

            // Parsing keeps the decimal point of a whole real.
            _ => JsonNode.Parse(LiteralOf(value)),
        };

    private static string LiteralOf(object? value) =>
        value switch
        {
            long integer => integer.ToString(CultureInfo.InvariantCulture),
            double real => real.ToString("0.0###", CultureInfo.InvariantCulture),
            string text => $"'{text.Replace("'", "''", StringComparison.Ordinal)}'",
            byte[] blob => $"x'{Convert.ToHexString(blob)}'",
            _ => "null",
        };
}
