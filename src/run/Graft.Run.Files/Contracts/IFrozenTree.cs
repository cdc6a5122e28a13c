namespace Graft.Run.Files;

/// <summary>The whole tree as of one log entry, unaffected by later entries.</summary>
internal interface IFrozenTree : ITreeReader, IDisposable;
