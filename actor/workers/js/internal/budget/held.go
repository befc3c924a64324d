package budget

// Held returns the bytes that the account holds.
func (a *Account) Held() int {
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()
	return a.held
}
