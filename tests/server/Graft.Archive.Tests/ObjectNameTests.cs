using Graft.Consensus;

namespace Graft.Archive.Tests;

public sealed class ObjectNameTests
{
    private static readonly BaseName Base = new(
        Sample.Cluster,
        Sample.Group,
        Sample.Epoch,
        EntryId.Of(3, 100),
        Sample.Noon,
        0xabc
    );

    private static readonly ObjectName[] Names =
    [
        Sample.Tail(5),
        new LogName(Sample.Cluster, Sample.Group, Sample.Epoch, new(1), new(20), Sample.Noon.AddTicks(1)),
        new BasePartName(Base, 0, BytesOfAll: null),
        new BasePartName(Base, 1, BytesOfAll: 17_000_000),
        new SkipName(Sample.Cluster, Sample.Group, Sample.Epoch, new(7)),
        new SkipName(Sample.Cluster, Sample.Group, Sample.Epoch, new(7)) { Command = new(9) },
        new EngineName(Sample.Cluster, new string('a', 64)),
    ];

    [Fact]
    public void Object_names_round_trip()
    {
        foreach (ObjectName name in Names)
        {
            ObjectName? parsed = ObjectName.Parse(name.ToString());

            Assert.Equal(name, parsed);
        }
    }

    [Theory]
    [InlineData("")]
    [InlineData("readme.txt")]
    [InlineData("00000000000000c1/tail/20260503T1200000000000-0000000000000007")]
    [InlineData("00000000000000c1/tail/20260503T1200000000000-0000000000000007-0000000000000005/more")]
    [InlineData("00000000000000C1/tail/20260503T1200000000000-0000000000000007-0000000000000005")]
    [InlineData("00000000000000c1/tail/20261303T1200000000000-0000000000000007-0000000000000005")]
    [InlineData("c1/tail/20260503T1200000000000-7-5")]
    [InlineData(
        "00000000000000c1/0000000000000001/0000000100000000/log/"
            + "0000000000000009-0000000000000001-20260503T1200000000000"
    )]
    public void Other_names_are_not_ours(string name) => Assert.Null(ObjectName.Parse(name));

    [Fact]
    public void The_order_of_names_is_that_of_entries_and_times()
    {
        string[] names =
        [
            .. from index in (ulong[])[1, 9, 10, 255, 256, ulong.MaxValue]
            let name = new LogName(Sample.Cluster, Sample.Group, Sample.Epoch, new(index), new(index), Sample.Noon)
            select name.ToString(),
        ];

        Assert.Equal(names.Order(StringComparer.Ordinal), names);
        Assert.True(
            string.CompareOrdinal(
                Sample.Tail(9).ToString(),
                (Sample.Tail(1) with { Time = Sample.Noon.AddTicks(1) }).ToString()
            ) < 0
        );
    }
}
