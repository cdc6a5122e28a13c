namespace Graft;

/// <summary>The owner of the buffer that holds a run of consecutive entries.</summary>
internal interface IEntryOwner
{
    /// <summary>Releases the buffer. Called when none of the entries is in use anymore.</summary>
    void Release();
}
