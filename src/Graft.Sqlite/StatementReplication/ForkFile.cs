#pragma warning disable CA1031 // CallbackGuard converts every exception to a result code.

namespace Graft.Sqlite;

/// <summary>A fork's database or WAL. No other connection sees these files, so there's nothing to lock.</summary>
internal sealed unsafe class ForkFile(Fork fork, bool isWal) : IManagedFile
{
    public long Length => fork.Length(isWal);

    public int SectorBytes => 4096;

    public DeviceCharacteristics Characteristics =>
        DeviceCharacteristics.PowersafeOverwrite | DeviceCharacteristics.Sequential;

    public bool SupportsWal => true;

    public int Read(Span<byte> bytes, long offset)
    {
        try
        {
            return fork.Read(isWal, bytes, offset);
        }
        catch (Exception exception)
        {
            return CallbackGuard.FailFile(exception, ResultCode.InputOutputRead);
        }
    }

    public int Write(ReadOnlySpan<byte> bytes, long offset)
    {
        try
        {
            return fork.Write(isWal, bytes, offset);
        }
        catch (Exception exception)
        {
            return CallbackGuard.FailFile(exception, ResultCode.InputOutput);
        }
    }

    // Only checkpoints truncate the database, and a fork has none.
    public int Truncate(long length) => isWal ? ResultCode.Ok : ResultCode.ReadOnly;

    public int MapShared(int region, int size, bool extend, void** result)
    {
        try
        {
            *result = fork.MapIndex(region, extend);
            return ResultCode.Ok;
        }
        catch (Exception exception)
        {
            return CallbackGuard.FailFile(exception, ResultCode.InputOutput);
        }
    }
}
