namespace Graft.Sqlite.Tests;

/// <summary>SQLite's heap limit applies to the whole process, so these tests run alone.</summary>
[CollectionDefinition(nameof(HeapLimitTests), DisableParallelization = true)]
[Collection(nameof(HeapLimitTests))]
public sealed unsafe class HeapLimitTests
{
    [Fact]
    public void Running_out_of_memory_under_a_heap_limit_is_never_a_replicated_result()
    {
        SqliteLibrary library = SqliteLibrary.Load(null);
        Assert.Equal(ResultCode.TooBig, Classify());

        long before = library.HardHeapLimit(long.MaxValue);
        try
        {
            Assert.Equal(ResultCode.NoMemory, Assert.Throws<SqliteException>(() => Classify()).Code);
        }
        finally
        {
            library.HardHeapLimit(before);
        }

        int Classify() =>
            ErrorClass
                .ResultOf(ResultCode.NoMemory, "out of memory", fileFailed: false, library, SqlErrors.Standard)
                .Code;
    }
}
