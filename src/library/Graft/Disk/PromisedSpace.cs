namespace Graft;

/// <summary>Publishes the space that one group is about to take, so that no other group counts on it.</summary>
internal sealed class PromisedSpace(DiskLedger ledger)
{
    private (long Admitted, long Expected) _own;
    private bool _isClosed;

    /// <summary>The other groups' part of <see cref="DiskLedger.AdmittedBytes"/>.</summary>
    internal long AdmittedByOthers => ledger.AdmittedBytes - _own.Admitted;

    /// <summary>The other groups' part of <see cref="DiskLedger.ExpectedBytes"/>.</summary>
    internal long ExpectedByOthers => ledger.ExpectedBytes - _own.Expected;

    internal void Set(long admittedBytes, long expectedBytes)
    {
        if (_own != (admittedBytes, expectedBytes) && !_isClosed)
        {
            ledger.AddPromised(admittedBytes - _own.Admitted, expectedBytes - _own.Expected);
            _own = (admittedBytes, expectedBytes);
        }
    }

    /// <summary>Releases the space, because the group has stopped.</summary>
    internal void Close()
    {
        Set(0, 0);
        _isClosed = true;
    }
}
