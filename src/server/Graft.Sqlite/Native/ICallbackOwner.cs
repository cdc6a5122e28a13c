namespace Graft.Sqlite;

/// <summary>An object that must know when one of its native callbacks has thrown an exception.</summary>
internal interface ICallbackOwner
{
    /// <summary>Called by <see cref="CallbackGuard"/> inside the callback. Must not throw or allocate.</summary>
    void OnCallbackFailed();
}
