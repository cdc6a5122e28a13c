using Graft.Chaos;

namespace Graft.EndToEnd.Tests;

/// <summary>./chaos --judge rejects a malformed history file, which could otherwise pass the check.</summary>
public sealed class HistoryFileTests
{
    private const string Write =
        """{"client":"a","kind":"write","key":"r","value":1,"begin":1,"end":2,"outcome":"ok"}""";

    private const string Read =
        """{"client":"b","kind":"read","key":"r","begin":3,"end":4,"outcome":"ok","result":[1]}""";

    [Fact]
    public void Calls_are_read_and_empty_lines_are_skipped()
    {
        IReadOnlyList<Operation> calls = HistoryFile.Read([Write, "", Read, " "]);

        Assert.Equal(["write", "read"], calls.Select(static call => call.Kind));
        Assert.Equal([1L], calls[1].Result!);
    }

    [Fact]
    public void A_file_without_calls_is_refused() => Assert.Throws<FormatException>(() => HistoryFile.Read([""]));

    [Theory]
    [InlineData(Read, "\"read\"", "\"get\"", "unknown kind 'get'")]
    [InlineData(Read, "\"read\"", "\"items\"", "items requires a list, but 'r' is a register")]
    [InlineData(Read, "\"ok\"", "\"OK\"", "unknown outcome 'OK'")]
    [InlineData(Read, "\"end\":4,", "", "the field end is missing")]
    [InlineData(Read, "\"end\":4", "\"end\":2", "the operation ends before it begins")]
    [InlineData(Read, "[1]", "[8,9]", "the result of read has 2 numbers")]
    [InlineData(Read, "[1]", "1", "$.result has the wrong type")]
    [InlineData(Read, "\"r\"", "null", "$.key has the wrong type")]
    [InlineData(Read, "[1]}", "[", "the line is not valid JSON")]
    [InlineData(Read, Read, "null", "expected a JSON object")]
    [InlineData(Write, "\"value\":1,", "", "write requires a value")]
    [InlineData(Write, "\"value\":1", "\"value\":0", "the value 0 is reserved for")]
    [InlineData(Write, "\"a\"", "\"b\"", "1 was already written to 'r'")]
    [InlineData(Write, "\"write\",\"key\":\"r\"", "\"take\",\"key\":\"l\"", "take requires a result")]
    public void A_wrong_line_is_refused_with_its_number(string line, string right, string wrong, string said)
    {
        string[] lines = [Write, line.Replace(right, wrong, StringComparison.Ordinal)];

        FormatException refused = Assert.Throws<FormatException>(() => HistoryFile.Read(lines));

        Assert.StartsWith($"line 2: {said}", refused.Message, StringComparison.Ordinal);
    }
}
