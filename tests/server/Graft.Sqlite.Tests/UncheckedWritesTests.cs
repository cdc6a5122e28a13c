namespace Graft.Sqlite.Tests;

/// <summary>Tests the tracking of the rows that an entry writes while foreign keys are off.</summary>
public sealed class UncheckedWritesTests
{
    [Fact]
    public void Rows_beyond_the_limit_allocate_no_memory()
    {
        const int Rows = 10_000;
        var writes = new UncheckedWrites();
        writes.RecordRow("Book"u8, 0);
        writes.RecordCompiled(AuthorizerAction.Insert, "Book"u8, default);
        Record();
        long before = GC.GetAllocatedBytesForCurrentThread();

        Record();

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, Rows);
        Assert.Null(writes.Tables["book"].RowIds);

        void Record()
        {
            for (int row = 0; row < Rows; row++)
            {
                writes.RecordRow("Book"u8, row);
            }
        }
    }
}
