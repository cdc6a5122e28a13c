using Graft.Run.Files;
using Graft.Run.Supervisor;

namespace Graft.Run.Tests.Directories;

public sealed class ReportedRangesTests
{
    private static readonly WrittenRanges None = new([], null);

    private readonly ReportedRanges _reported = new();

    [Fact]
    public void Many_small_files_stay_within_the_limit_and_hide_no_write()
    {
        var large = new WrittenRequest(1, 0, 1 << 30, 0);
        _reported.Add(large, new([(5, 6)], null));

        for (ulong inode = 1; inode <= 3 * ReportedRanges.FilesMax; inode++)
        {
            _reported.Add(new WrittenRequest(1, inode, (long)inode, 0), new([(0, 1)], null));
            Assert.InRange(_reported.Count, 1, ReportedRanges.FilesMax);
        }

        Assert.Equal("(5, 6) (7, 8)", string.Join(' ', _reported.Take(large, new([(7, 8)], null)).Ranges!));
        var grown = new WrittenRequest(1, 1, 1 << 20, 0);
        _reported.Add(grown, new([(1, 2)], null));
        Assert.Null(_reported.Take(grown, None).Ranges);
        Assert.Empty(_reported.Take(grown, None).Ranges!);
    }

    [Fact]
    public void The_ranges_of_a_small_file_do_not_accumulate()
    {
        var file = new WrittenRequest(1, 1, 100, 0);

        for (int sync = 0; sync < 100; sync++)
        {
            _reported.Add(file, new([(0, 1)], null));
        }

        Assert.Null(_reported.Take(file, None).Ranges);
    }
}
