using System.Text;

namespace Graft.Network.Tests;

public sealed class StrictTextReaderTests
{
    private const string Text = "größer\r\n日本語😀\uFEFF\uFFFD\n";

    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    [InlineData("utf-16BE")]
    [InlineData("utf-32")]
    [InlineData("utf-32BE")]
    public void A_byte_order_mark_overrides_the_named_encoding_even_if_it_arrives_in_parts(string name)
    {
        var encoding = Encoding.GetEncoding(name);
        using var pipe = new SlowPipe([.. encoding.Preamble, .. encoding.GetBytes(Text)]);
        using var reader = new StrictTextReader(pipe, named: StrictTextReader.Named("windows-1252"));

        Assert.Equal(Text, reader.ReadToEnd());
    }

    [Fact]
    public void The_first_character_is_returned_without_waiting_for_more()
    {
        using var pipe = new SlowPipe([.. "y\n"u8]);
        using var reader = new StrictTextReader(pipe);

        Assert.Equal('y', reader.Read());
        Assert.Equal(1, pipe.Position);
    }

    [Theory]
    [InlineData("utf-8", "FC0A0A", "is not valid UTF-8")]
    [InlineData("utf-8", "C3", "is not valid UTF-8")]
    [InlineData("utf-8", "6100", "contains a NUL character")]
    [InlineData("utf-16", "00DC0A00", "is not valid UTF-16;")]
    [InlineData("utf-16", "61", "is not valid UTF-16;")]
    [InlineData("utf-16", "312C320A", "is UTF-8 text that was appended")]
    [InlineData("utf-16", "312C32330D0A", "is UTF-8 text that was appended")]
    public void Undecodable_text_is_refused_with_its_line(string name, string end, string problem)
    {
        var encoding = Encoding.GetEncoding(name);
        byte[] lines = encoding.GetBytes(string.Concat(Enumerable.Repeat(Text, 5_000)));

        DecodingException refused = Assert.Throws<DecodingException>(() =>
            StrictTextReader.Decode([.. encoding.Preamble, .. lines, .. Convert.FromHexString(end)])
        );

        Assert.StartsWith($"line 10,001 {problem}", refused.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("ਪੰਜਾਬ")]
    [InlineData("1,ਪ")]
    [InlineData("ક્\u200Dષ")]
    [InlineData("日本語上")]
    public void UTF16_that_has_the_byte_of_a_line_feed_at_its_end_is_read(string text) =>
        Assert.Equal(text, StrictTextReader.Decode([.. Encoding.Unicode.Preamble, .. Encoding.Unicode.GetBytes(text)]));

    private sealed class SlowPipe(byte[] content) : MemoryStream(content)
    {
        public override int Read(Span<byte> buffer) => base.Read(buffer[..1]);
    }
}
