namespace Graft.Network.Tests;

public sealed class VarintTests
{
    [Theory]
    [InlineData("00FF", nameof(VarintForm.Canonical), 0UL, 1)]
    [InlineData("9601", nameof(VarintForm.Canonical), 150UL, 2)]
    [InlineData("FFFFFFFFFFFFFFFFFF01", nameof(VarintForm.Canonical), ulong.MaxValue, 10)]
    [InlineData("8100", nameof(VarintForm.Padded), 1UL, 2)]
    [InlineData("81808080808080808000", nameof(VarintForm.Padded), 1UL, 10)]
    [InlineData("81808080808080808002", nameof(VarintForm.Overflowing), 1UL, 10)]
    [InlineData("8180808080808080808000", nameof(VarintForm.TooLong), 1UL, 10)]
    [InlineData("8180", nameof(VarintForm.Truncated), 1UL, 2)]
    [InlineData("", nameof(VarintForm.Truncated), 0UL, 0)]
    public void Reading_reports_the_form_the_value_and_the_length(string hex, string form, ulong value, int length)
    {
        VarintForm actual = Varint.Read(Convert.FromHexString(hex), out ulong read, out int readLength);

        Assert.Equal((form, value, length), (actual.ToString(), read, readLength));
    }

    [Fact]
    public void Values_at_every_length_boundary_are_encoded_as_BinaryWriter_encodes_them()
    {
        byte[] buffer = new byte[Varint.MaxBytes];
        foreach (
            ulong value in Enumerable.Range(0, 64).SelectMany(static bit => new[] { 1UL << bit, (1UL << bit) - 1 })
        )
        {
            using var expected = new MemoryStream();
            using var writer = new BinaryWriter(expected);
            writer.Write7BitEncodedInt64(unchecked((long)value));

            int length = Varint.Write(buffer, value);

            Assert.Equal(expected.ToArray(), buffer[..length]);
        }
    }
}
